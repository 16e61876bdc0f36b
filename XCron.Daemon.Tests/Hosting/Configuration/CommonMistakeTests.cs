using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Tests.Hosting.Configuration;

internal sealed class CommonMistakeTests
{
    [TestCase("default_timezone = 'Asia/Shanghai'", "XCRON_DEFAULT_TIMEZONE=", "XCRON_DEFAULT_TIMEZONE is empty")]
    [TestCase("", "XCRON_RAFT_DIR='/data'", "XCRON_RAFT_DIR has quotes")]
    [TestCase("bind = '127.0.0.1'\npeer = {self = '10.0.0.1:8899', join = ['b:1']}", "A=", "bind")]
    [TestCase("shutdown_delay = 700", "A=", "longer than drain_timeout")]
    [TestCase("bind = '127.0.0.1'\nalerts.to = []\nbackup.every = '3600'", "XCRON_ALERTS__TO=", null)]
    [TestCase("history.keep = '30s'", "A=", "[history] keep is only 30 seconds")]
    [TestCase("", "XCRON_FAILED_RETENTION=6m", "failed_retention is only 360 seconds")]
    [TestCase("history.keep = 0", "XCRON_FAILED_RETENTION=3600", null)]
    public void The_check_warns_of_what_is_probably_not_meant(string file, string variable, string? warning)
    {
        using var configuration = Load(file, variable);

        var text = ((ConfigurationOutcome.Print)configuration.Load("--check-conf")).Text;

        Assert.That(text, warning is null ? Does.Not.Contain("warning") : Does.Contain(warning));
    }

    [TestCase("alerts.to = ['smtp://u:hid/den@mail.test?from=a@b.test&to=c@d.test']", "A=", "%2F")]
    [TestCase("alerts.to = ['smtps://u@b.test:hid#den@mail.test:465?to=c@d.test']", "A=", "%23")]
    [TestCase("", "XCRON_ALERTS__TO=smtp://u@b.test:hid den@mail.test?to=c@d.test", "%20")]
    [TestCase("", "XCRON_ALERTS__TO=smtp://u@b.test:hid,den@mail.test?to=c@d.test", "%2C")]
    [TestCase("callback.proxy = 'http://u:hid/den@proxy:3128'", "A=", "%2F")]
    [TestCase("alerts.to = ['smtp://mail.test:25?from=a@b.test']", "A=", "must be a list")]
    [TestCase("alerts.to = ['http://ops:hidden@host/alerts']", "A=", "a user and a password")]
    [TestCase("", "XCRON_BACKUP__TO=\"s3://bucket/\"", "has quotes")]
    [TestCase("", "XCRON_BACKUP__TO='/backups'", "has quotes")]
    [TestCase("", "XCRON_HTTP_PORT=\"8000\"", "has quotes")]
    [TestCase("history.keep = 30", "A=", "such as \"30d\"")]
    [TestCase("failed_retention = '14'", "A=", "such as \"30d\"")]
    [TestCase("", "XCRON_FAILED_RETENTION=3599", "such as \"30d\"")]
    public void A_refusal_names_its_cause_and_no_password(string file, string variable, string cause)
    {
        using var configuration = Load(file, variable);

        Assert.That(configuration.Error(), Does.Contain(cause).And.Not.Contain("hid"));
    }

    private static LoadedConfiguration Load(string file, string variable) =>
        new LoadedConfiguration().WithFile(file).WithVariable(variable.Split('=')[0], variable.Split('=', 2)[1]);
}
