namespace XCron.Raft.Tests;

internal sealed class SharedSecretsTests
{
    [TestCase("old", "old,new", "old")]
    [TestCase("new,old", "old", "old")]
    [TestCase("old,new", "new", "new")]
    [TestCase("", "", "")]
    [TestCase("old", "new", null)]
    [TestCase("", "old", null)]
    [TestCase("old,new", "", null)]
    [TestCase("with\0nul", "with\0nul", "with\0nul")]
    [TestCase("with\0nul", "with", null)]
    public void A_match_is_a_secret_that_the_caller_already_has(string own, string callers, string? common)
    {
        var (node, caller) = (new SharedSecrets(own.Split(',')), new SharedSecrets(callers.Split(',')));

        Assert.That(node.Match(caller.Presented), Is.EqualTo(common));
    }

    [Test]
    public void One_secret_is_sent_as_it_is() =>
        Assert.That(new SharedSecrets("only").Presented, Is.EqualTo("only"));

    [Test]
    public void A_caller_has_at_most_two_guesses() =>
        Assert.That(new SharedSecrets("c").Match("a\0b\0c"), Is.Null);

    [Test]
    public void An_empty_secret_beside_another_is_refused_because_it_would_let_everybody_in() =>
        Assert.That(() => new SharedSecrets("old").Replace("old", ""), Throws.ArgumentException);
}
