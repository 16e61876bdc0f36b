using NUnit.Framework.Interfaces;

[assembly: SkipAfterFailure]

/// <summary>
/// One failed test is enough to kill a mutant. NUnit's own StopOnError does not help: with it, Stryker waits until its
/// timeout.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class SkipAfterFailureAttribute : Attribute, ITestAction
{
    private static bool _hasFailed;

    public ActionTargets Targets => ActionTargets.Suite | ActionTargets.Test;

    public void BeforeTest(ITest test)
    {
        if (test.Parent is null)
            _hasFailed = false;
        else if (_hasFailed)
            Assert.Ignore();
    }

    public void AfterTest(ITest test) =>
        _hasFailed |= TestContext.CurrentContext.Result.Outcome.Status == TestStatus.Failed;
}
