namespace XCron.Daemon.Tests.Soak;

/// <summary>The check of the soak's orders finds each broken promise.</summary>
internal sealed class SoakOutagesTests
{
    private static readonly OrderCall Refused = new("1", "1-1", 100_000, IsDone: false);
    private static readonly OrderCall Done = Refused with { AtMs = 200_000, IsDone = true };

    [Test]
    public void An_order_must_be_done_under_one_id()
    {
        using (Assert.EnterMultipleScope())
        {
            Assert.That(SoakOutages.Check(["1"], [Refused, Done], []), Is.Empty);
            Assert.That(SoakOutages.Check(["1"], [Refused], []), Has.One.Contains("never done"));
            Assert.That(SoakOutages.Check(["1"], [Refused, Done with { RunId = "1-2" }], []), Has.One.Contains("1-2"));
        }
    }

    [TestCase(200_001, ExpectedResult = 0)]
    [TestCase(250_000, ExpectedResult = 1)]
    public int Only_a_fault_around_a_success_explains_a_later_call(long killedMs) => SoakOutages.Check(
        ["1"], [Done, Done with { AtMs = 300_000 }], [new(FaultKind.Kill, 0, killedMs, killedMs + 1000)]).Count();
}
