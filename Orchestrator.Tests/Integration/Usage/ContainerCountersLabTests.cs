using Orchestrator.NodeAgent.Runtime.Usage;
using Orchestrator.Tests.Integration.Runtime.Docker;

namespace Orchestrator.Tests.Integration.Usage;

[Category("Lab"), Category("Long")]
[NonParallelizable]
public sealed class ContainerCountersLabTests : DockerLab
{
    [Test]
    public async Task The_kernel_counters_of_a_container_agree_with_the_engine_and_end_with_it()
    {
        var id = await StartAsync(Next("while :; do :; done"));
        var counters = ContainerCounters.Find(new KernelFiles(), id, (await Engine.InspectAsync(id, default))!.Pid, isProcess: false)!;
        var (before, ofEngine, after) = (counters.Read()!, await Engine.StatsAsync(id, default), counters.Read()!);
        Assert.That(ofEngine.CpuNanoseconds, Is.InRange(before.CpuNanoseconds, after.CpuNanoseconds));
        Assert.That(after.MemoryBytes, Is.Positive.And.EqualTo(ofEngine.MemoryBytes).Within(2 << 20));
        Assert.That(after.Network, Is.Not.Null);
        await Engine.StopAsync(id, TimeSpan.Zero, default);
        Assert.That(counters.Read(), Is.Null);
    }
}
