using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>The words for a backfill that has stopped or waits.</summary>
internal static class BackfillMessages
{
    public static BackfillProgress WithWords(this BackfillProgress backfill, Language language)
    {
        if (backfill is { WaitsFor: null, StoppedBy: null })
            return backfill;
        var message = backfill.WaitsFor is { } needed ? OfWait(backfill, needed) : Of(backfill);
        return backfill with
        {
            Message = message.In(language),
            Parts = message.PartsIn(language, backfill.Run),
            Next = message.NextIn(language),
        };
    }

    public static Message Of(BackfillProgress backfill)
    {
        var zone = ZoneCatalog.TryFind(backfill.Timezone, out var found) ? found : Zone.Utc;
        var name = backfill.Name ?? backfill.TaskId;
        var left = backfill.Total - backfill.Done;
        var title = new Wording($"The backfill of {name} has stopped", $"{name} 的补跑已停止");
        var rest = new Wording(
            $"{left} of {InWords.Count(backfill.Total, "run", "runs")} {(left == 1 ? "has" : "have")} not finished "
                + "all steps.",
            $"共 {backfill.Total} 次执行，还有 {left} 次没有完成全部步骤。");
        if (backfill.Run is { } failed)
        {
            var run = RunMessages.Of(failed);
            return run with { Title = title, Body = Wording.Sentences(run.Title.WithFullStop(), run.Body, rest) };
        }

        // A run has stopped the backfill, but the caller's team may not see that run.
        if (backfill.StoppedBy == BackfillWords.Run)
        {
            return new Message(title, rest).Advise(
                NextActions.AskOwner, "Another team's step has not succeeded. Ask its owner.",
                "其他团队的步骤没有成功，请联系其负责人。");
        }

        Wording cause = backfill.StoppedBy switch
        {
            TaskWords.PausedByRestore => new(
                "It was restored from a backup, so the service may have had some of its runs.",
                "它是从备份恢复的，服务可能已经收到过其中一些执行。"),
            TaskWords.PausedBy410 => new("The service has answered HTTP 410.", "服务返回了 HTTP 410。"),
            _ => new("One of its steps was paused.", "它的一个步骤被暂停了。"),
        };
        var command = CommandLines.Backfill(
            CommandLines.TargetOf(backfill.Name, backfill.TaskId), backfill.Since.UnixMs, backfill.Until.UnixMs,
            backfill.Again, zone) + (backfill is { Again: true, Plan: { } plan } ? $" --plan {plan}" : "");
        return new Message(title, Wording.Sentences(cause, rest)).Advise(
            NextActions.ContinueBackfill,
            "Repeat its command to go on with the same run ids, or end it with --cancel.",
            "重复它的命令即可用相同的执行 id 继续；加上 --cancel 则结束补跑。",
            command);
    }

    private static Message OfWait(BackfillProgress backfill, TaskTime needed)
    {
        var zone = ZoneCatalog.TryFind(backfill.Timezone, out var found) ? found : Zone.Utc;
        var time = zone.ToLocal(needed.ScheduledTime.UnixMs)
            .ToString("yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture);
        var name = backfill.Name ?? backfill.TaskId;
        return new Message(
            new($"The backfill of {name} is waiting", $"{name} 的补跑正在等待"),
            RunWarnings.WaitsForNeed(backfill.Step ?? name, needed.Name ?? needed.TaskId, time));
    }
}
