using Orchestrator.Core.Security;
using Orchestrator.Manager.Usage;

namespace Orchestrator.Tests.Integration.Usage;

internal sealed class UsageSamplingTests
{
    [Test]
    [Category("Long")]
    public async Task The_CPU_of_a_busy_process_task_reaches_the_leader()
    {
        await using var daemon = await DaemonProcess.StartAsync();
        var address = await daemon.InitAsync();
        var service = await daemon.Api.CreateAsync(ServiceSpecs.Script("busy", "while :; do :; done"));
        using var identity = new IdentityDirectory(daemon.DataDirectory).Load()!;
        using var relay = new UsageRelay(new LiveIdentity(identity), TimeProvider.System, () => address);
        var usage = await Eventually.Get("a sample of the task", () => relay.ReadAsync(CancellationToken.None),
            snapshot => snapshot.Nodes.Values.Any(node => !node.Report.Tasks.IsEmpty));
        var report = usage.Nodes.Values.Single().Report;
        Assert.That(report.Tasks.Single().ServiceId.Value, Is.EqualTo(service));
        Assert.That(report.Tasks.Single().Rates.Cpu, Is.InRange(0.01, 1.1));
        Assert.That(report.Host!.Value.Cpu, Is.Positive);
        Assert.That(usage.HasAllRequests);
    }

    [Test]
    public async Task Pressure_is_shown_and_keeps_new_tasks_away()
    {
        await using var daemon = await DaemonProcess.StartAsync(new() { MoreArguments = ["--min-free-memory", "100%"] });
        await daemon.InitAsync();
        await Eventually.Get("memory pressure", () => daemon.Api.ReadAsync("/nodes"),
            nodes => ((string?)nodes[0]!["Status"]!["Message"])?.Contains("memory pressure", StringComparison.Ordinal) == true);
        await daemon.Api.CreateAsync(ServiceSpecs.Script("late", "sleep 600"));
        await Eventually.Get("the refusal", () => daemon.Api.ReadAsync("/tasks"),
            tasks => tasks.ToJsonString().Contains("memory pressure on 1 node", StringComparison.Ordinal));
        Assert.That((await daemon.Api.ReadAsync("/swarmnet/v1/doctor")).ToJsonString(), Does.Contain("is under memory pressure"));
    }
}
