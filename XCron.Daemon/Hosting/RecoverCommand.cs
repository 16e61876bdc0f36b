using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.State.Compatibility.Version01;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Implements "xcron_server recover", which works on the data of a node that is not running. It shows what the
/// directory contains and what would be lost, and changes data only with --yes.
/// </summary>
internal static class RecoverCommand
{
    private const int NotDone = 1;

    private const string MoveRisk =
        "The risk: if this directory is an old copy, you can lose acknowledged changes. If the original ever runs\n"
        + "again, there can be two leaders, and runs can be sent twice. So delete the original's raft_dir.\n";

    public static int Run(ConfigurationOutcome.Recover recover, TextWriter output, TextWriter errors)
    {
        if (recover.Ask.Action == RecoverAction.Wait)
            return WaitForStop(output);

        var path = recover.Options.RaftDir;
        try
        {
            if (RaftDirectory.Upgrade(path, new TaskConverter()) is { } folder)
                output.Write($"The data of version 0.1 was converted first. The old files are in {folder}.\n");
            using var recovery = RaftRecovery.Open(path);
            output.Write(DirectoryText.Describe(path, recovery.Report));
            if (recover.Ask.Action == RecoverAction.Show)
                return 0;
            if (!recover.Ask.IsConfirmed)
            {
                output.Write(WarningOf(recover.Ask.Action) + "Nothing was changed. To continue, add --yes.\n");
                return NotDone;
            }

            return Report(CarryOut(recovery, recover), recover, output, errors);
        }
        catch (IOException failure)
        {
            errors.WriteLine(failure.Message);
            return NotDone;
        }
    }

    /// <summary>
    /// Implements --wait, which keeps a container running without its node, so that an operator can run recover in it.
    /// It handles the signals itself, because the first process of a container ignores those that have no handler.
    /// </summary>
    private static int WaitForStop(TextWriter output)
    {
        using var stopped = new ManualResetEventSlim();
        using var term = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        output.Write("The node is not running, and sends nothing. Run \"xcron recover\" beside this process.\n");
        stopped.Wait();
        return 0;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stopped.Set();
        }
    }

    private static RecoveryOutcome CarryOut(RaftRecovery recovery, ConfigurationOutcome.Recover recover) =>
        recover.Ask.Action switch
        {
            RecoverAction.CutDamage => recovery.CutDamage(),
            RecoverAction.ForceNewCluster =>
                recovery.ForceNewCluster(recover.Options.Self, recover.Ask.CutsDamage),
            RecoverAction.Rejoin => recovery.Leave(),
            RecoverAction.Moved => recovery.TrustMove(),
            _ => throw new UnreachableException($"No action: {recover.Ask.Action}."),
        };

    private static int Report(
        RecoveryOutcome outcome, ConfigurationOutcome.Recover recover, TextWriter output, TextWriter errors)
    {
        switch (outcome)
        {
            case RecoveryOutcome.Done done:
                NoteForJournal(recover, errors);
                var folder = Path.Combine(recover.Options.RaftDir, done.Folder);
                output.Write(done.Folder.Length == 0
                    ? "Done.\n"
                    : $"Done. The old files are in {folder}. xcron does not delete them.\n");
                output.Write(NextOf(recover.Ask.Action, done));
                return 0;
            case RecoveryOutcome.Refused refused:
                errors.WriteLine($"Nothing was changed. {refused.Why}");
                return NotDone;
            default:
                throw new UnreachableException($"No outcome: {outcome}.");
        }
    }

    /// <summary>The recovery is done, so a failure here must not look as if it had to be repeated.</summary>
    private static void NoteForJournal(ConfigurationOutcome.Recover recover, TextWriter errors)
    {
        try
        {
            if (recover.Ask.Note is { } note)
                new RecoveryNotes(recover.Options.RaftDir).Add(recover.Options.Self, note, TimeProvider.System);
        }
        catch (IOException failure)
        {
            errors.WriteLine($"The journal will have no entry about this recovery: {failure.Message}");
        }
    }

    private static string WarningOf(RecoverAction action) => action switch
    {
        RecoverAction.CutDamage =>
            "You would lose all entries after the last readable one, including acknowledged changes.\n",
        RecoverAction.ForceNewCluster =>
            "This node would become the only member of its cluster and keep all data that is readable here. You\n"
            + "would lose all acknowledged changes that have not reached this node. Do this only if a majority of\n"
            + "the nodes will never come back. Do it on one node only: the one whose last readable entry has the\n"
            + "highest term or, if several have this term, the highest index. The new cluster has a new epoch and\n"
            + "rejects nodes of the old one.\n",
        RecoverAction.Rejoin =>
            "The data of this node would be moved away. Data that only this node has would be lost to the cluster.\n",
        RecoverAction.Moved => "This node would vote at once, before the cluster has recorded its move.\n" + MoveRisk,
        _ => throw new UnreachableException($"No action: {action}."),
    };

    private static string NextOf(RecoverAction action, RecoveryOutcome.Done done) => action switch
    {
        RecoverAction.CutDamage => "Start the node.\n",
        RecoverAction.Moved => MoveRisk + "Start the node.\n",
        RecoverAction.ForceNewCluster =>
            $"Epoch {done.Membership!.Epoch}, members: {done.Membership}. Start this node. On each of the others, run\n"
            + "\"recover --rejoin\", and start them with the address of this node in [peer] join or peer_hosts.\n",
        _ => "Start the node with other nodes of the cluster in [peer] join or peer_hosts. It joins as a new node.\n",
    };
}

/// <summary>Describes a data directory for operators.</summary>
internal static class DirectoryText
{
    public static string Describe(string path, RaftDirectoryReport report)
    {
        var text = new StringBuilder();
        Line("data", path);
        Line("node", report.NodeId == NodeId.None ? "cannot be read" : report.NodeId.ToString());
        Line("cluster", report.ClusterId is { } cluster ? $"{cluster}, epoch {report.Epoch}" : "none, or unreadable");
        Line("members", report.Membership?.ToString() ?? "none, or unreadable");
        Line("readable", $"entries up to {report.LastIndex} of term {report.LastTerm}; known to be committed: up to "
            + $"{report.Commit}; snapshot up to {report.SnapshotIndex}; newest term {report.Term}");
        foreach (var damage in report.Damage)
            Line("damaged", damage.IsOutdated ? damage.What : $"{damage.File}, byte {damage.Offset}: {damage.What}");
        if (report.Damage.Count > 0)
            Line("lost here", Lost(report));
        if (report.WhyOut is { } why)
            Line("out", why);
        return text.ToString();

        void Line(string name, string value) =>
            text.Append(CultureInfo.InvariantCulture, $"  {name,-10} {value}\n");
    }

    /// <summary>
    /// Returns the message for a start that fails because of damage: what is damaged and what the operator can do.
    /// </summary>
    public static string DamageNotice(string path, RaftDirectoryReport report, bool hasOthers) =>
        "The data of this node is damaged. The node has not used it and has not changed it.\n"
        + Describe(path, report)
        + (hasOthers ? WithOthers : Alone);

    private const string WithOthers =
        "If a majority of the other nodes is up, you do not have to do anything. The node neither votes nor\n"
        + "acknowledges changes until the leader has confirmed that the others have all data. Then it moves its\n"
        + "damaged files to a folder in the data directory and comes back as a new node. If the other nodes are\n"
        + "lost for good, compare the survivors with \"xcron_server recover --show\", and use\n"
        + "\"xcron_server recover --force-new-cluster\".\n";

    private const string Alone =
        "This node is the only member of its cluster, so no other node has a copy of the lost data.\n"
        + "  1. Make a copy of the directory.\n"
        + "  2. If you have a recent backup, restore it.\n"
        + "  3. Otherwise run \"xcron_server recover --cut-damage\". It shows what you would lose. With --yes, the\n"
        + "     node continues with the readable data. The damaged files are moved to a folder in the directory.\n";

    private static string Lost(RaftDirectoryReport report)
    {
        if (report.DurableIndex <= report.LastIndex)
            return $"no known entries, but there may have been some after {report.LastIndex}";

        return $"entries {report.LastIndex + 1} to {report.DurableIndex}, and any after them";
    }
}
