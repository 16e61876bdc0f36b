using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Cli.Apply;

/// <summary>Shows changes as a diff. With --json it goes to the error stream, for the person who is asked.</summary>
internal sealed class PlanView(Invocation cli)
{
    private const string Headers = "callback.headers";
    private const string Indent = "    ";

    private readonly List<Styled[]> _lines = [];
    private readonly TaskZones _zones = new(cli.Api);

    // The zone of the task that is being shown, before and after its change. Null if it has none.
    private string? _oldZone;
    private string? _newZone;

    /// <summary>Such as "2 created, 1 updated, 0 deleted, 57 unchanged."</summary>
    public static string Totals(ApplyResponse plan)
    {
        return $"{Count("create")}, {Count("update")}, {Count("delete")}, {plan.Unchanged} unchanged.";

        string Count(string action) =>
            $"{plan.Changes.Count(change => change.Action == action)} {(plan.DryRun ? $"to {action}" : $"{action}d")}";
    }

    public async Task ShowAsync(ApplyResponse plan, string? set)
    {
        Line(Styled.Dim($"Set {set} on {cli.Api.Node}"));
        foreach (var change in plan.Changes)
        {
            Line();
            await AddAsync(change);
        }

        Line();
        if (plan.Changes.Count == 0)
            Line(Styled.Green("No changes: "), $"{plan.Unchanged} unchanged.");
        else
            Line(Styled.Bold("Plan: "), Totals(plan));
        Write();
    }

    /// <param name="change">The change of one task or calendar.</param>
    /// <param name="taskId">Needed for a task that may have no name.</param>
    public async Task ShowAsync(ApplyChange change, string? taskId = null)
    {
        await AddAsync(change, taskId);
        Write();
    }

    private async Task AddAsync(ApplyChange change, string? taskId = null)
    {
        var (key, label) = change.Name.Length == 0 && taskId is not null ? ("task_id", taskId) : ("name", change.Name);
        await FindZonesAsync(change, key, label);
        var times = cli.Times.In(_newZone ?? _oldZone);
        var verb = change.Action switch
        {
            "create" => Styled.Green("+ create "),
            "delete" => Styled.Red("- delete "),
            _ when change.Fields.Contains("name") => Styled.Yellow("~ rename "),
            _ => Styled.Yellow($"~ {change.Action} "),
        };
        Line(verb, $"{change.Kind} ", Styled.Bold(label));

        // The type is never shown. The name and the set are shown only in an update, where they can change.
        foreach (var field in change.Fields.Union(change.After?.Keys ?? []).Union(change.Before?.Keys ?? []))
        {
            var before = change.Before?.GetValueOrDefault(field)?.Parse();
            var after = change.After?.GetValueOrDefault(field)?.Parse();
            if (field.StartsWith(Headers, StringComparison.Ordinal))
                ShowHeader(field, before is not null, after is not null);
            else if (change.Kind == "calendar" && field is "off" or "on")
                ShowDates(field, DatesOf(before), DatesOf(after));
            else if (field != "type" && (field is not ("name" or "set") || change.Action == "update"))
                ShowValue(field, before, after);
        }

        if (change.NextRunBefore is { } old && old != change.NextRunAfter)
            Line(Styled.Dim($"{Indent}  next run was {TimeOf(old)}"));
        if (change.NextRunAfter is { } next)
            Line(Styled.Dim($"{Indent}  next run is  {TimeOf(next)}"));
        else if (change is { Action: "update", NextRunBefore: not null })
            Line(Styled.Dim($"{Indent}  no next run is planned"));

        // Only the update of a calendar has an effect on runs.
        foreach (var line in change.Effect is { } effect ? CalendarEffectView.Lines(effect, cli.Times) : [])
            Line([Indent, .. line]);

        string TimeOf(Moment time) => $"{cli.Times.Beside(times, time)} ({times.Relative(time)})";
    }

    private async Task FindZonesAsync(ApplyChange change, string key, string label)
    {
        _oldZone = change.Before?.GetValueOrDefault("timezone")?.Parse().GetString();
        _newZone = change.After?.GetValueOrDefault("timezone")?.Parse().GetString();
        var showsTimes = (change.NextRunBefore ?? change.NextRunAfter) is not null
            || change.Fields.Any(static field => field is "format" or "start_at" or "end_at");
        if (change is { Kind: "task", Action: not "create" } && showsTimes && (_oldZone ?? _newZone) is null)
            _oldZone = _newZone = await _zones.FindAsync(key, label);
    }

    private static string[] DatesOf(JsonElement? dates) =>
        dates is { ValueKind: JsonValueKind.Array } all ? [.. all.EnumerateArray().Select(date => $"{date}")] : [];

    /// <summary>Null if the value is no object, or if its names are not unique and valid.</summary>
    private static Dictionary<string, JsonElement?>? FieldsOf(JsonElement? value)
    {
        try
        {
            return value is { ValueKind: JsonValueKind.Object } fields
                ? fields.EnumerateObject().ToDictionary(field => field.Name, field => (JsonElement?)field.Value)
                : null;
        }
        catch (Exception wrong) when (wrong is ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }

    private static string[] Differing(Dictionary<string, JsonElement?> old, Dictionary<string, JsonElement?> now) =>
    [
        .. now.Keys.Union(old.Keys)
            .Where(name => TextOf(old.GetValueOrDefault(name)) != TextOf(now.GetValueOrDefault(name))),
    ];

    private static string? TextOf(JsonElement? value) => value is { } json ? TomlText.Compact(json) : null;

    /// <summary>Whether the path is a body or a part of one, such as callback.body.amount.</summary>
    private static bool IsInBody(string path) => ApplyFile.IsBody(string.Join('.', path.Split('.').Take(2)));

    private void ShowHeader(string field, bool wasThere, bool isThere) => Line(Indent, (wasThere, isThere) switch
    {
        (false, true) => Styled.Green($"+ {field} = (hidden)"),
        (true, false) => Styled.Red($"- {field} = (hidden)"),
        _ => Styled.Yellow($"~ {field} = (another hidden value)"),
    });

    private void ShowDates(string field, string[] before, string[] after)
    {
        foreach (var days in DateRanges.Of(before.Except(after)))
            Line(Indent, Styled.Red($"- {field} {days}"));
        foreach (var days in DateRanges.Of(after.Except(before)))
            Line(Indent, Styled.Green($"+ {field} {days}"));
    }

    /// <summary>Of a large body, only the parts that differ are shown.</summary>
    private void ShowValue(string path, JsonElement? before, JsonElement? after)
    {
        if (FieldsOf(before) is { } old && FieldsOf(after) is { } now && Differing(old, now) is [_, ..] names)
        {
            foreach (var name in names)
                ShowValue($"{path}.{TomlText.Key(name)}", old.GetValueOrDefault(name), now.GetValueOrDefault(name));
            return;
        }

        if (before is not null)
            Line(Indent, Styled.Red($"- {path} = {Readable(path, before.Value, _oldZone)}"));
        if (after is not null)
            Line(Indent, Styled.Green($"+ {path} = {Readable(path, after.Value, _newZone)}"));
    }

    /// <summary>
    /// A value as people read it. Strings are quoted anew, because a node escapes characters such as emoji in them. A
    /// body is not, because a node passes it on as it was written.
    /// </summary>
    private string Readable(string path, JsonElement value, string? zone) => path switch
    {
        "start_at" or "end_at" => TomlText.Time(value, cli.Times.In(zone)),
        "format" when zone is not null && value.GetString() is [not '@', ..] format =>
            $"{FileValue.Quote(format)} ({zone})",
        _ when Lengths.OfField(path, value) is { } length => length,
        "callback.expect" when value.ValueKind == JsonValueKind.String => FileValue.Quote(value.GetString()!),
        _ when IsInBody(path) => TomlText.Compact(value),
        _ => value.ValueKind == JsonValueKind.String ? FileValue.Quote(value.GetString()!) : TomlText.Compact(value),
    };

    private void Line(params Styled[] pieces) => _lines.Add(pieces);

    private void Write()
    {
        if (cli.IsJson)
            cli.Terminal.Notes(_lines);
        else
            cli.Terminal.Lines(_lines);
        _lines.Clear();
    }
}
