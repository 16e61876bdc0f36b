using System.Reflection;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Tests.Text;

internal sealed class WordingTests
{
    [Test]
    public void Every_entry_can_be_written_for_every_reader_and_has_no_english_in_its_chinese()
    {
        var entries = Entries();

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
    public void A_finished_text_names_no_field() =>
        Assert.That(FieldRefusals.At("line 3", Wording.Same("«name»")).Field, Is.Null);

    [Test]
    public void A_string_is_no_wording() => Assert.That(typeof(Wording).GetMethod("op_Implicit"), Is.Null);

    [Test]
    public void A_refusal_that_begins_with_a_field_marks_it()
    {
        var fields = ApiCalls.All.SelectMany(static call => call.Body?.Names ?? []).ToHashSet();
        fields.ExceptWith(["xcron", "backfill"]); // These are also plain words.

        // A warning ends with a full stop, and has no field.
        var unmarked = Entries("Refusals").Where(one =>
            one.English.Split(' ') is [var first, "is" or "has" or "and" or "or" or "must", .., [.., not '.']]
            && fields.Contains(first) && one.Field is null);

        Assert.That(unmarked, Is.Empty);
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

    /// <summary>The entries of the catalogues whose names end like this, with empty values.</summary>
    private static Wording[] Entries(string ending = "") =>
    [
        .. typeof(Wording).Assembly.GetTypes()
            .Where(type => type.IsAbstract && type.Namespace == typeof(RunErrors).Namespace
                && type.Name.EndsWith(ending, StringComparison.Ordinal))
            .SelectMany(static type => type.GetMembers(BindingFlags.Public | BindingFlags.Static))
            .Select(static member => member is MethodInfo method
                ? method.Invoke(null, new object?[method.GetParameters().Length])
                : ((FieldInfo)member).GetValue(null))
            .OfType<Wording>(),
    ];
}
