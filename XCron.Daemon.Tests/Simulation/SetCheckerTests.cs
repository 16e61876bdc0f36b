using System.Text.Json;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The checks of sets, links and imports must be able to fail. Every request here lasts from 100 to 200 ms.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SetCheckerTests
{
    private const string WholeFile = "{\"task_id\":\"1\"}\n{\"task_id\":\"2\"}\n";

    private static readonly SetFile Chain =
        new("a/", [new("a/first", "@daily", 0), new("a/next", "@after a/first", 0)]);
    private static readonly SeenTask First = Seen(1, Chain.Tasks[0]) with { Followers = [new TaskId(2)] };
    private static readonly SeenTask Next = Seen(2, Chain.Tasks[1]) with { Predecessor = new TaskId(1) };

    private readonly History _history = new(new VirtualTime());

    [Test]
    public void An_apply_that_writes_its_file_is_right([Values(ApiCode.Ok, null)] int? code)
    {
        _history.Applies.Add((Asked("apply", code), Chain));
        See(150, Cause.Apply, First, Next);

        Assert.That(Judge(), Is.Empty);
    }

    [Test]
    public void An_apply_that_writes_a_part_of_its_file_is_found()
    {
        _history.Applies.Add((Asked("apply", ApiCode.Ok), Chain));
        See(150, Cause.Apply, First with { Followers = [] });

        Assert.That(Judge(), Has.Some.Contains("was never as asked") & Has.Some.Contains("no apply that"));
    }

    [Test]
    public void An_apply_that_is_written_after_its_response_is_found()
    {
        _history.Applies.Add((Asked("apply", ApiCode.Ok), Chain));
        See(201, Cause.Apply, First, Next);

        Assert.That(Judge(), Has.Some.Contains("was never as asked"));
    }

    [Test]
    public void A_refused_apply_that_is_written_is_found()
    {
        _history.Applies.Add((Asked("apply", ApiCode.Conflict), Chain));
        See(150, Cause.Apply, First, Next);

        Assert.That(Judge(), Has.Exactly(1).Contains("no apply that"));
    }

    [Test]
    public void A_task_that_the_file_lacks_must_be_pruned_exactly_if_it_says_so([Values] bool prunes)
    {
        var other = Seen(3, new SetTask("a/other", "@daily", 0));
        See(50, Cause.Other, other);
        _history.Applies.Add((Asked("apply", ApiCode.Ok), Chain with { Prunes = prunes }));
        See(150, Cause.Apply, prunes ? [First, Next, other] : [First, Next]);

        Assert.That(Judge(), Has.Some.Contains("no apply that"));
    }

    [Test]
    public void An_apply_that_ends_the_pause_of_an_operator_is_found()
    {
        See(50, Cause.BulkChange, First with { IsPaused = true }, Next);
        _history.Applies.Add((Asked("apply", ApiCode.Ok), Chain));
        See(150, Cause.Apply, First, Next);

        Assert.That(Judge(), Has.Exactly(1).Contains("no apply that"));
    }

    [TestCase("pause", "[]", 1)]
    [TestCase("delete", "[]", 2)]
    [TestCase("delete", """[{"task_id":"1"},{"task_id":"2"}]""", 0)]
    public void A_task_that_a_bulk_change_leaves_out_in_silence_is_found(string action, string errors, int wrongs)
    {
        See(50, Cause.Other, First, Next with { IsPaused = true });
        Asked("changeTasks", ApiCode.Ok, $$"""{"action":"{{action}}","name_prefix":"a/"}""").Data =
            JsonElement.Parse($$"""{"errors":{{errors}}}""");

        Assert.That(Judge(), Has.Count.EqualTo(wrongs).And.All.Contains("is as before"));
    }

    [TestCase("delete", "a/", 0)]
    [TestCase("delete", "b/", 1)]
    [TestCase("pause", "a/", 1)]
    public void A_bulk_change_that_nobody_asked_for_is_found(string action, string prefix, int wrongs)
    {
        Asked("changeTasks", code: null, $$"""{"action":"{{action}}","name_prefix":"{{prefix}}"}""");
        var task = new TaskRecord
        {
            Id = First.Id, CreateTimeMs = 1, Revision = 1, Phase = 0, DefinitionBytes = First.Definition.ToByteArray(),
        };
        _history.Log.Add(new LogEvent(150, LogKind.Delete, task.Id, task, null) { Cause = Cause.BulkChange });

        Assert.That(Judge(), Has.Count.EqualTo(wrongs).And.All.Contains("no changeTasks asked"));
    }

    [Test]
    public void A_link_in_only_one_direction_is_found([Values] bool isForward)
    {
        See(150, Cause.Other, isForward ? [First, Next with { Predecessor = default }] : [Unlinked(First), Next]);

        Assert.That(Judge(), Has.Exactly(1).Contains("is not linked"));
    }

    [Test]
    public void A_link_to_a_task_that_is_gone_is_found()
    {
        See(150, Cause.Other, First);

        Assert.That(Judge(), Has.Exactly(1).Contains("does not run after it"));
    }

    [Test]
    public void A_follower_that_loses_its_predecessor_is_found()
    {
        Import(ApiCode.Ok);
        See(150, Cause.Import, First, Next);
        See(300, Cause.Other, Next);

        Assert.That(Judge(), Has.Exactly(1).Contains("has lost its predecessor"));
    }

    [Test]
    public void A_cycle_is_found()
    {
        var first = Seen(1, new SetTask(First.Name, "@after a/next", 0));
        See(150, Cause.Other, first, Next);

        Assert.That(Judge(), Has.Exactly(2).Contains("is in a cycle"));
    }

    [Test]
    public void A_chain_that_an_import_has_broken_is_found([Values] bool isLinked)
    {
        Import(code: null);
        See(150, Cause.Import, Next);
        See(400, Cause.Other, isLinked ? First : Unlinked(First), Next);

        Assert.That(Judge(), Has.Count.EqualTo(isLinked ? 0 : 1).And.All.Contains("is not linked"));
    }

    [Test]
    public void A_predecessor_that_is_imported_before_its_follower_is_found([Values] bool isFollowerFirst)
    {
        See(50, Cause.Other);
        Import(ApiCode.Ok);
        See(150, Cause.Import, isFollowerFirst ? Next : Unlinked(First));
        See(160, Cause.Import, First, Next);

        Assert.That(Judge(), Has.Count.EqualTo(isFollowerFirst ? 0 : 1).And.All.Contains("without its follower"));
    }

    [Test]
    public void An_acknowledged_import_that_lacks_a_task_is_found()
    {
        Import(ApiCode.Ok);
        See(150, Cause.Import, Next);

        Assert.That(Judge(), Has.Exactly(1).Contains("is not there"));
    }

    [TestCase("", """{"warnings":["The file is empty, so nothing was imported."]}""", null)]
    [TestCase("", "{}", "without a warning")]
    [TestCase("{", """{"warnings":["The file is empty, so nothing was imported."]}""", "is not there")]
    public void A_file_that_is_cut_off_may_be_acknowledged_only_as_an_empty_one(string file, string data, string? wrong)
    {
        Import(ApiCode.Ok, file).Data = JsonElement.Parse(data);

        Assert.That(Judge(), wrong is null ? Is.Empty : Has.Count.EqualTo(1).And.All.Contains(wrong));
    }

    [TestCase(ApiCode.Conflict, 1)]
    [TestCase(ApiCode.NoLeader, 0)]
    public void A_whole_file_may_be_refused_only_for_a_fault_of_the_cluster(int code, int wrongs)
    {
        Import(code);

        Assert.That(Judge(), Has.Count.EqualTo(wrongs).And.All.Contains("without a mistake"));
    }

    [TestCase(false, """[{"name":"a/next"}]""", 0)]
    [TestCase(false, "[]", 1)]
    [TestCase(true, "[]", 0)]
    [TestCase(true, """[{"name":"a/next"}]""", 1)]
    public void A_wrong_list_of_followers_without_a_predecessor_is_found(bool hasPredecessor, string tasks, int wrongs)
    {
        Import(code: null);
        See(50, Cause.Import, hasPredecessor ? [First, Next] : [Next]);
        Asked(ImportWorkload.ListOrphans, ApiCode.Ok).Data = JsonElement.Parse($$"""{"tasks":{{tasks}}}""");

        Assert.That(Judge(), Has.Count.EqualTo(wrongs).And.All.Contains("listed as without a predecessor"));
    }

    private static SeenTask Seen(int id, SetTask task) => new(new TaskId(id), new TaskDefinition
    {
        Type = TaskType.Periodic,
        Name = task.Name,
        Set = Chain.Set,
        Format = task.Format,
        Title = task.Title,
        Url = task.Url,
        Body = ByteString.CopyFromUtf8(task.CallbackBody),
    });

    private static SeenTask Unlinked(SeenTask task) => task with { Followers = [] };

    private void See(long atMs, Cause cause, params SeenTask[] tasks) => _history.Censuses.Add(
        new Census(atMs, cause, tasks)
        {
            Queues = new Dictionary<string, int> { [Chain.Queue] = Chain.MaxConcurrent },
        });

    private ClientOperation Import(int? code, string file = WholeFile)
    {
        var import = Asked("import", code, file);
        ImportedTask[] tasks = [new(First.Id, First.Name, null), new(Next.Id, Next.Name, First.Name)];
        _history.Imports.Add((import, tasks, IsWhole: file == WholeFile));
        return import;
    }

    private ClientOperation Asked(string call, int? code, string body = "")
    {
        _history.Operations.Add(new ClientOperation
        {
            InvokedMs = 100, EndedMs = code is null ? 0 : 200, Call = call, Story = SetTask.Story, Node = default,
            NodeWallMs = 100, Body = body, Code = code,
        });
        return _history.Operations[^1];
    }

    private List<string> Judge()
    {
        List<string> wrongs = [];
        new SetChecks(_history, wrongs.Add).Check();
        new LinkChecks(_history, wrongs.Add).Check();
        return wrongs;
    }
}
