namespace Orchestrator.Tests.Unit.Store;

public sealed class BatchWatchTests
{
    [Test]
    public async Task A_waiting_watcher_receives_a_batch_as_one_change()
    {
        var plane = new ControlPlane();
        using var limit = new CancellationTokenSource(Eventually.Patience);
        var change = plane.Store.WatchAsync(0, limit.Token).FirstAsync(limit.Token);
        plane.Store.InBatch(() =>
        {
            for (var node = 0; node < 1000; node++)
                plane.AddNode($"n{node}");
        });
        Assert.That((await change).Keys!.Value, Has.Length.EqualTo(1000));
    }
}
