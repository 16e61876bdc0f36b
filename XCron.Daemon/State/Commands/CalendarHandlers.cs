using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Creates, replaces and deletes calendars. A change touches no task: due times depend on time zones, which the state
/// does not know. The owners plan their tasks again, see <c>CalendarPlanner</c>.
/// </summary>
internal static class CalendarHandlers
{
    public static ApplyResult Apply(StateTables tables, CalendarMessage command, bool isRestored = false)
    {
        if (!StoredCalendar.IsValid(command))
            return new ApplyResult(ResultCode.Invalid);
        var known = tables.Calendars.Find(command.Name);
        if (known is null && tables.Calendars.Count == CalendarTable.MaxCalendars)
            return new ApplyResult(ResultCode.TooManyCalendars);

        if (!command.Equals(known?.Message))
        {
            tables.Calendars.Put(new StoredCalendar(command));
            tables.Observers.CalendarChanged(command.Name);

            // A day off can change which time a task with needs waits for, so the owners check all these tasks again.
            tables.Observers.WaitsChanged([.. tables.Needs.Names().SelectMany(tables.Needs.Of).Order()]);
            var createOrUpdate = known is null ? ChangeAction.Create : ChangeAction.Update;
            var action = isRestored ? ChangeAction.Restore : createOrUpdate;
            tables.Changes.Note(ChangeKind.Calendar, command.Name, action, known?.Message, command);
        }

        return new ApplyResult(ResultCode.Ok);
    }

    public static ApplyResult Apply(StateTables tables, DeleteCalendar command)
    {
        if (tables.Calendars.Find(command.Name) is not { } known)
            return new ApplyResult(ResultCode.NoSuchCalendar);
        if (tables.Calendars.CountTasks(command.Name) > 0)
            return new ApplyResult(ResultCode.CalendarInUse);

        tables.Calendars.Remove(command.Name);
        tables.Changes.Note(ChangeKind.Calendar, command.Name, ChangeAction.Delete, known.Message, null);
        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>Adds the calendar of a backup. Returns a <see cref="ResultCode"/>.</summary>
    public static int Restore(StateTables tables, CalendarMessage calendar)
    {
        if (tables.Calendars.Find(calendar.Name) is { } known)
            return known.Message.Equals(calendar) ? ResultCode.Unchanged : ResultCode.NameTaken;
        return (int)Apply(tables, calendar, isRestored: true).Code;
    }
}
