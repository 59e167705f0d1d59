using Orchestrator.NodeAgent.Runtime;
using Orchestrator.Tests.Support.Runtime.Processes;

namespace Orchestrator.Tests.Unit.Runtime.Processes;

public sealed class ProcessPodTests
{
    [Test]
    public async Task A_sidecar_belongs_to_its_task_knows_its_port_and_restarts_with_its_log_while_the_main_process_runs_on()
    {
        await using var host = new ProcessHost();
        var main = ProcessHost.Shell("exec sleep 600") with { HostPorts = [new PortConfig { Target = 80, Mode = PublishMode.Host }] };
        var role = new PodRole("", await host.StartAsync(PodRole.PauseFor(main)));
        await host.StartAsync(main with { Pod = role });
        var sidecar = await host.RunAsync(
            main with { Container = ProcessHost.Shell("echo $PORT").Container, Pod = role with { NameInPod = "side" } });

        await using var restarted = host.Another();
        await restarted.RestartAsync(sidecar.ContainerId, default);
        await ProcessHost.AwaitAsync(
            restarted, sidecar.ContainerId, seen => seen.State == ContainerState.Exited && seen.StartedAt != sidecar.StartedAt, "its second end");
        var port = sidecar.Ports.Single().Published;
        Assert.That(await host.LogAsync(sidecar.ContainerId), Is.EqualTo($"{port}\n{port}\n"));

        await restarted.RemoveAsync(sidecar.ContainerId, default);
        var rest = await restarted.InspectTaskAsync(main.TaskId, default);
        Assert.That(
            rest.Select(seen => (seen.NameInPod, seen.State, seen.Ports.Single().Published)),
            Is.EquivalentTo(new[] { (PodRole.Pause, ContainerState.Running, port), ("", ContainerState.Running, port) }));
    }
}
