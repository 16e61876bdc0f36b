using System.Globalization;
using bench;
using bench.Breadth;
using bench.BullMq;
using bench.Compare;
using bench.Creates;
using Demo;
using bench.Layers;
using bench.Limits;
using bench.Operation;
using bench.Raft;
using bench.Recipes;
using bench.Runs;
using bench.Small;
using BenchmarkDotNet.Running;

switch (args)
{
    case ["bare-endpoint", var port, .. var logFile and ([] or [_])]:
        await BareEndpoint.RunAsync(int.Parse(port, CultureInfo.InvariantCulture), logFile.FirstOrDefault());
        break;
    case ["fire", var api, var count]:
        await FireProfile.RunAsync(api, int.Parse(count, CultureInfo.InvariantCulture));
        break;
    case ["backup", .. var options]:
        return await BackupProfile.RunAsync(options);
    case ["breadth", .. var options]:
        return await BreadthProfile.RunAsync(options);
    case ["compare", .. var options]:
        return await CompareProfile.RunAsync(options);
    case ["burst", .. var options]:
        return await BurstProfile.RunAsync(options);
    case ["bullmq", .. var options]:
        return await BullMqProfile.RunAsync(options);
    case ["outage", .. var options]:
        return await OutageProfile.RunAsync(options);
    case ["prices", .. var options]:
        return await PricesProfile.RunAsync(options);
    case ["gateway", .. var options]:
        return await GatewayProfile.RunAsync(options);
    case ["history", .. var options]:
        return await HistoryProfile.RunAsync(options);
    case ["outbox", .. var options]:
        return await OutboxProfile.RunAsync(options);
    case ["checkouts", .. var options]:
        return await CheckoutProfile.RunAsync(options);
    case ["counts", .. var options and ([] or ["--record"])]:
        return await CountsProfile.RunAsync(records: options is [_]);
    case ["layers", .. var options]:
        return await LayersProfile.RunAsync(options);
    case ["bystanders", .. var options]:
        return await BystanderProfile.RunAsync(options);
    case ["creates", .. var options]:
        return await CreatesProfile.RunAsync(options);
    case ["scale", .. var options]:
        return await ScaleProfile.RunAsync(options);
    case ["small", .. var options]:
        return await SmallProfile.RunAsync(options);
    case ["queues", .. var options]:
        return await QueueProfile.RunAsync(options);
    case ["steady", .. var options]:
        return await SteadyProfile.RunAsync(options);
    case ["jobs", .. var options]:
        return await JobsProfile.RunAsync(options);
    case ["debts", .. var options]:
        return await DebtsProfile.RunAsync(options);
    case ["order", .. var options]:
        return await OrderProfile.RunAsync(options);
    case ["limits", .. var options]:
        return await LimitsProfile.RunAsync(options);
    case ["failover", .. var options]:
        return await FailoverProfile.RunAsync(options);
    case ["demo", .. var options]:
        return await DemoProfile.Main(options);
    case ["crontab"]:
        CrontabProfile.Run();
        break;
    case ["raft", .. var parts]:
        return await RaftProfile.RunAsync(parts);
    default:
        BenchmarkSwitcher.FromAssembly(typeof(BareEndpoint).Assembly).Run(args);
        break;
}

return 0;
