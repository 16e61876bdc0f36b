using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Tests.State;

internal sealed class RecordingObserver : IStateObserver
{
    public List<(TaskId Id, TaskRecord? Record)> Changes { get; } = [];

    public List<(OwnerSession Session, TaskRecord Record)> Grants { get; } = [];

    public int OwnerChanges { get; private set; }

    public List<LiveSession> Renewed { get; } = [];

    public int Replacements { get; private set; }

    public void TaskChanged(TaskId id, TaskRecord? record) => Changes.Add((id, record));

    public void AttemptGranted(OwnerSession session, TaskRecord record) => Grants.Add((session, record));

    public void OwnersChanged() => OwnerChanges++;

    public void SessionRenewed(LiveSession session) => Renewed.Add(session);

    public void StateReplaced() => Replacements++;
}
