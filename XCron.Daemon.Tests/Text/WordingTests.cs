using System.Reflection;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Tests.Text;

internal sealed class WordingTests
{
    [Test]
    public void Every_entry_can_be_written_for_every_reader_and_has_no_english_in_its_chinese()
    {
        Wording[] entries =
        [
            .. typeof(Wording).Assembly.GetTypes()
                .Where(static type => type.IsAbstract && type.Namespace == typeof(RunErrors).Namespace)
                .SelectMany(static type => type.GetMembers(BindingFlags.Public | BindingFlags.Static))
                .Select(static member => member is MethodInfo method
                    ? method.Invoke(null, new object?[method.GetParameters().Length])
                    : ((FieldInfo)member).GetValue(null))
                .OfType<Wording>(),
        ];

        using (Assert.EnterMultipleScope())
        {
            Assert.That(entries, Is.Not.Empty);
            Assert.That(entries.Select(static one => one.English), Has.None.Match("[«»⟦⟧一-龥]"));
            Assert.That(entries.Select(static one => one.Write(false, isForForm: true)), Has.None.Match("[⟦⟧]"));
            Assert.That(entries.Select(static one => one.Write(true)), Has.None.Match("[a-z]+ [a-z]+ [a-z]+"));
            Assert.That(entries.Select(static one => one.Write(true, isForForm: true)), Has.None.Match("[⟦⟧]"));
        }
    }

    [Test]
    public void A_finished_text_is_never_read_as_a_template() =>
        Assert.That(new Wording("«name» ⟦{0}⟧", "").English, Is.EqualTo("«name» ⟦{0}⟧"));

    [Test]
    public void A_value_is_never_read_as_a_template()
    {
        var refusal = ActionRefusals.NoSuchQueue("«name» ⟦{0}⟧");

        Assert.That(
            (refusal.English, refusal.Field), Is.EqualTo(("there is no queue named «name» ⟦{0}⟧", (string?)null)));
    }
}
