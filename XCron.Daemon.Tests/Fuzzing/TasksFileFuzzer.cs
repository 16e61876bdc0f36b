using System.Text;
using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>Tasks files. Whatever is read must be valid JSON, which then goes to a node as a dry run.</summary>
internal sealed class TasksFileFuzzer : ApiFuzzer
{
    private const string Unreadable = "unreadable";

    public override string[] Reaches => [Unreadable, "0", "1000"];

    protected override Task<string[]> SamplesAsync() => Task.FromResult<string[]>(
    [
        """"
        set = "pay" # a comment
        [[queues]]
        name = 'q'
        max_concurrent = 0x10
        [[calendars]]
        name = "c"
        off = [2030-10-01, "2030-10-02"]
        [[tasks]]
        name = "pay/a"
        format = "0 9 * * *"
        retry = { max_attempts = 1_0 }
        [tasks.callback]
        url = "http://${HOST}/a"
        headers."X-Key" = "\u00e9$${a}"
        [[tasks.callback.body.rows]]
        rate = 1.5e3
        [[tasks]]
        name = "pay/b"
        format = "@after pay/a"
        callback.url = "http://a.test"
        callback.body = """{"host": "${HOST}", "n": null}"""
        """",
        """
        // A comment.
        {"set": "pay", "queues": [{"name": "q", "max_concurrent": 16}], "tasks": [
          {"name": "pay/a", "format": "@every 1h30m", "queue": "q", "retry": {"max_attempts": 10},
           "callback": {"url": "http://${HOST}/a", "body": {"rows": [1.5e3, true, null, "\u00e9"]}, "expect": "ok"}},
        ]}
        """,
    ]);

    protected override async Task<string> TryAsync(int sample, byte[] input)
    {
        var file = new ApplyFile("f", Encoding.UTF8.GetString(input), static name => name == "HOST" ? "a.test" : null);
        if (!file.IsReadable)
        {
            Assert.That(file.Errors, Is.Not.Empty);
            return Unreadable;
        }

        file.KeepOnly(ApplyRequest.Fields);
        file.RequireSet();
        file["dry_run"] = "true";
        var request = file.ToRequest();
        JsonDocument.Parse(request, new JsonDocumentOptions { MaxDepth = int.MaxValue }).Dispose();
        return await PostAsync(ApiCalls.Apply, request);
    }
}
