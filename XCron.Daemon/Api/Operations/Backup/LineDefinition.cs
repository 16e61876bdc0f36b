using System.Text;
using System.Text.Json;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Writes and reads the field <c>task</c> of a task's line, which has the definition. It is read as strictly as
/// createTask reads it. <see cref="TaskLineKind"/> has the other fields of the line.
/// </summary>
internal static class LineDefinition
{
    public static readonly Field Field = new(BackupLines.TaskKey, FieldType.Object, FieldRefusals.Task)
    {
        IsRequired = true,
        Fields = static () => TaskJson.ItemFields,
    };

    private static readonly ApiError TwoBodies =
        ApiError.BadRequest(ImportRefusals.TwoBodies);

    private static readonly ApiError BadExpect =
        ApiError.BadRequest(ImportRefusals.BadExpect);

    /// <summary>The expect of a task if a line could not keep its bytes as JSON, or null.</summary>
    public static ByteString? ExpectTextOf(TaskRecordMessage record)
    {
        var expect = record.Definition.View.Expect;
        return expect is [(byte)'{', ..] && (LineBody.HasLineBreaks(expect) || !Ascii.IsValid(expect))
            ? ByteString.CopyFrom(expect)
            : null;
    }

    public static void Write(Utf8JsonWriter json, TaskLine line)
    {
        var definition = line.Record.Definition.Memory;
        if (line.ExpectText is not null)
        {
            var task = TaskDraft.Decode(definition);
            task.Reset(TaskFields.Expect);
            definition = task.Encode();
        }

        json.WriteStartObject();
        TaskJson.WriteCreate(json, definition, withBody: line.BodyText is null);
        json.WriteEndObject();
    }

    /// <summary>Keeps the JSON for <see cref="Read"/>, which needs the other fields of the line.</summary>
    public static bool Keep(ref StrictJson json, FieldTable table, int field, TaskLine line)
    {
        if (!json.Object(table, field))
            return false;
        line.Task = json.SkipValue();
        return json.Error is null;
    }

    /// <summary>
    /// Whether a task is imported although it has finished. If a task of a set were missing, the next apply would start
    /// it again. A follower with in_order can still get times from its predecessor.
    /// </summary>
    public static bool IsKeptWhenFinished(TaskLine line)
    {
        var task = new TaskDraft();
        if (TaskJson.Read(line.Task, ref task) is not null)
            return false;

        // in_order needs done_within, unless the task is a follower and inherits it.
        var isFollowerInOrder = task.IsSet(TaskFields.InOrder) && !task.IsSet(TaskFields.DoneWithin);
        return task.IsSet(TaskFields.Set) || isFollowerInOrder;
    }

    /// <summary>Completes the record of a line with its definition, and with the values that follow from it.</summary>
    public static LineContent Read(TaskLine line, LineContext context)
    {
        var record = line.Record;
        var fields = new TaskDraft();
        if (TaskJson.Read(line.Task, ref fields) is { } wrong)
            return LineContent.Of(wrong);
        if (fields.IsSet(TaskFields.IfExists))
            return LineContent.Of(ApiError.BadRequest(ImportRefusals.NoIfExists));
        if (fields.IsSet(TaskFields.DryRun))
            return LineContent.Of(TaskJson.DryRunOfItem);
        var isReformatted = LineBody.HasLineBreaks(fields.Bytes(TaskFields.Body));
        if (isReformatted)
            fields.Set(TaskFields.Body, CompactJson.Of(fields.Bytes(TaskFields.Body)));
        if (SetExactTexts(line, ref fields) is { } conflict)
            return LineContent.Of(conflict);

        // A backup of 0.10 can have a one-time task with a set, which has no effect and must not cost the task.
        if (context.IsBackup && fields.IsOneShot)
            fields.Reset(TaskFields.Set);

        // A line has a task that existed. Releases before 0.11 left out a must_report that was false.
        fields.MarkGiven(TaskFields.MustReport);

        var nowMs = context.NowMs;
        if (record.CreateTimeMs == 0)
            record.CreateTimeMs = nowMs;

        var format = fields.Text(TaskFields.Format);
        var isFollower = ScheduleParser.ReadAfter(format) is not null;

        // A task that has begun keeps the due time of its line, even if that is none. Any other task, such as one from
        // a line written by hand, gets its first due time as in a create.
        var hasBegun = context.IsBackup || RestoredTask.HasWork(record) || line.IsFinished || isFollower
            || WaitsForResume(record, fields.Type, format);
        long checkedAtMs;
        if (hasBegun)
        {
            // The schedule was valid when the task was stored, so it must not be refused because its times have passed
            // since. It is therefore checked as of time 0. The validator computes a due time if DueMs is 0, so the
            // create time stands in if the task has no due time. That value is not stored as a due time.
            fields.DueMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
            checkedAtMs = 0;
        }
        else
        {
            // A new schedule starts now, but the delay of a one-time task counts from its create time.
            fields.DueMs = 0;
            checkedAtMs = fields.Type == TaskType.Periodic ? nowMs : record.CreateTimeMs;
        }

        if (context.Validator.Complete(ref fields, checkedAtMs) is { } error)
            return LineContent.Of(error);

        // The definition is encoded as by a create, so that the same task has the same bytes and the same jitter.
        record.Definition = UnsafeByteOperations.UnsafeWrap(fields.Encode());

        // A task of a backup was accepted once, perhaps under a higher max_request_bytes.
        if (!context.IsBackup && context.Validator.CheckSize(record.Definition.Length) is { } tooLarge)
            return LineContent.Of(tooLarge);
        if (!hasBegun)
        {
            record.NextDueMs = fields.FirstDueMs;
            record.Plan = fields.Plan;
        }

        // The field paused of the definition decides only if the line has no state.
        if (line.State.Length == 0 && fields.IsSet(TaskFields.Paused))
            record.Phase = (int)TaskPhase.Paused;

        // An export has neither the delay by jitter nor the expire time, so they are computed.
        if (!context.IsBackup)
        {
            if (record is { NextDueMs: not 0, NextDelayMs: 0 })
                record.NextDelayMs = Jitter.DelayMs(record.TaskId, record.NextDueMs, fields.MostDelayMs);
            if (line.IsFinished && record.ExpireAtMs == 0)
                record.ExpireAtMs = context.Settings.ExpireAtMs(nowMs);
        }

        return new LineContent(new RestoreItem { Task = record })
        {
            Warning = isReformatted ? ImportRefusals.Reformatted : null,
            IsInChain = isFollower || line.HasFollowers,
            HasFollowers = line.HasFollowers,
        };
    }

    /// <summary>Puts body_text and expect_text of the line into the definition. Returns the error, or null.</summary>
    private static ApiError? SetExactTexts(TaskLine line, ref TaskDraft fields)
    {
        if (line.BodyText is { IsEmpty: false } body)
        {
            if (fields.IsSet(TaskFields.Body))
                return TwoBodies;
            fields.Set(TaskFields.Body, body.Memory);
        }

        if (line.ExpectText is { } expect)
        {
            var isObject = expect.Span is [(byte)'{', .., (byte)'}'];
            if (fields.IsSet(TaskFields.Expect) || !isObject)
                return BadExpect;
            fields.Set(TaskFields.Expect, expect.Memory);
        }

        return null;
    }

    /// <summary>
    /// Whether the task is paused, and stays without a due time. A resume then plans it or finishes it.
    /// </summary>
    private static bool WaitsForResume(TaskRecordMessage record, TaskType type, string format)
    {
        if (record.Phase != (int)TaskPhase.Paused)
            return false;
        if (ScheduleParser.ReadDelayMs(format) != 0)
            return true;

        // A periodic task that has never run or skipped a time is treated as new, and gets a due time.
        var isUntouched = record is { RunSequence: 0, MissedCount: 0, Plan: null };
        return type == TaskType.Periodic && !isUntouched;
    }
}
