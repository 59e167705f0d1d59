using Orchestrator.Tests.Integration.Images;
using static Orchestrator.Tests.Support.Builders.ImageArchives;

namespace Orchestrator.Tests.Benchmarks.Images;

/// <summary>Pushes a 500 MB image to two engines, and again after a change of 1 MB.</summary>
[Explicit, Category("Benchmark"), NonParallelizable]
internal sealed class ImagePushBenchmark
{
    private const int Megabyte = 1_000_000;

    [Test]
    public async Task A_small_change_of_a_large_image()
    {
        await using var cluster = await LabCluster.StartAsync(ClientKind.Swarmnet, 2);
        var layerBytes = BenchmarkSize.Of(100, smoke: 1) * Megabyte;
        byte[][] lower = [.. Enumerable.Range(1, 5).Select(seed => RandomLayer(seed, layerBytes))];
        await MeasureAsync(cluster, "first", Legacy("large:1", [.. lower, RandomLayer(6, Megabyte)]));
        var again = await MeasureAsync(cluster, "again", Legacy("large:1", [.. lower, RandomLayer(7, Megabyte)]));
        Assert.That(again, Is.LessThan(5 * Megabyte));
    }

    /// <returns>the bytes that the worker's network interface received</returns>
    private static async Task<long> MeasureAsync(LabCluster cluster, string name, byte[] archive)
    {
        var before = await cluster.ReceivedBytesAsync(2);
        var push = await cluster.PushAsync(archive);
        push.Succeeded();
        var received = await cluster.ReceivedBytesAsync(2) - before;
        Figures.Report($"images.push_{name}_mb", (double)received / Megabyte, "MB");
        Figures.Report($"images.push_{name}_s", push.Took.TotalSeconds, "s");
        return received;
    }
}
