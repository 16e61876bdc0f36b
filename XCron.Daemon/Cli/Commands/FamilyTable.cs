using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// Shows one-time tasks as one row for each family, so that they do not hide the periodic tasks. A family is the tasks
/// whose names differ only in an id, such as order/*/cancel.
/// </summary>
internal static class FamilyTable
{
    /// <summary>Null if no family has several tasks, because a list of the tasks is then just as short.</summary>
    public static async Task<FamilyListResponse?> ReadAsync(ApiClient api, params (string, string?)[] filters)
    {
        var request = ApiRequest.Get("listFamilies", [.. filters, ("merge", "true")]);
        var found = (await api.SendAsync<FamilyListResponse>(request)).Data;
        return found.OtherTasks > 0 || found.Families.Any(static family => family.Tasks > 1) ? found : null;
    }

    public static void Show(Invocation cli, FamilyListResponse list, int rows)
    {
        var table = new Table(
            new("FAMILY", MinCells: Words.NameCells), "TASKS", "FAILING", Column.OfTimes("NEXT RUN"),
            new("ERROR", MinCells: 12))
        {
            Zone = cli.Times.ZoneOfTable,
        };
        foreach (var family in list.Families.Take(rows))
        {
            table.Add(
                family.Name ?? family.Family,
                Words.Number(family.Tasks),
                family.Failing == 0 ? Words.Nothing : Styled.Red(Words.Number(family.Failing)),
                cli.Cell(family.NextRunTime),
                ErrorsOf(family));
        }

        table.WriteTo(cli.Terminal);
        var rest = list.OtherTasks + list.Families.Skip(rows).Sum(static family => family.Tasks);

        // The family of a task without a name is its URL, which may be cut, and then is no pattern for that URL.
        var hasUrl = list.Families.Any(static family => family.Family?.Contains("://") == true);
        var hasPattern = list.Families.Any(static family => family.Match is not null);
        var option = hasUrl && !hasPattern ? "--family" : "--match";
        cli.Terminal.Line(Styled.Dim(Words.Join(
            " ",
            rest == 0 ? null : $"Other families have {Words.Count(rest, "task")}.",
            $"For the tasks of a family: xcron list {option} 'NAME'")));
    }

    private static string? ErrorsOf(FamilyResponse family) => family.Causes is { Count: > 1 } causes
        ? string.Join("; ", causes.Select(static cause => $"{Words.Number(cause.Count)} × {cause.Error}"))
            + (family.OtherCauses > 0 ? "; …" : "")
        : family.Error;
}
