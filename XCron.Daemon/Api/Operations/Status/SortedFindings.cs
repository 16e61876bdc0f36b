using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Operations.Status;

/// <summary>Findings, sorted into problems, which make the status not ok, and notices, which do not.</summary>
internal sealed record SortedFindings(List<Finding> Problems, List<Finding> Notices)
{
    public static SortedFindings Of(IEnumerable<(bool IsProblem, Finding Found)> findings)
    {
        var sorted = new SortedFindings(Problems: [], Notices: []);
        foreach (var (isProblem, found) in findings)
        {
            var list = isProblem ? sorted.Problems : sorted.Notices;
            list.Add(found);
        }

        return sorted;
    }
}
