using XCron.Daemon.Node.Alerts;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests;

/// <summary>Gives tests the message of an address without its notifier, which only tests need.</summary>
internal static class ComposedAlerts
{
    extension(AlertMessage)
    {
        /// <summary>Null if the address has received everything.</summary>
        public static AlertMessage? Compose(
            AlertState state, long? received, AlertOptions options, ITaskReader? tasks = null, long nowMs = 0,
            NamePrefix? team = null)
        {
            var pending = PendingNotifications.Of([.. state.Incidents], received, state.News, flapping: []);
            return pending.Incidents.Length == 0 ? null : new AlertMessage(pending, options, tasks, nowMs, team);
        }
    }
}
