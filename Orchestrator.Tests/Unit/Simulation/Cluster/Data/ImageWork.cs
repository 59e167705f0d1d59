using Orchestrator.Control.Images;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The leader's image loop, as events: copies pushed images to the nodes whose tasks wait for them.</summary>
internal sealed class ImageWork(DataScenario scenario, Office office)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public void Schedule() => office.After(Interval, () =>
    {
        foreach (var (node, image) in ImageCatalog.AwaitedByTasks(office.State))
            Copy(image, new NodeConnection(scenario, office, node));
        Schedule();
    });

    private void Copy(string image, NodeConnection target)
    {
        var hasSource = ImageCatalog.Copies(office.State).Of(image)
            .Select(copy => new NodeConnection(scenario, office, copy.Node.Id))
            .Any(source => source.IsOpen && source.Storage.Images.ContainsKey(image));
        if (!hasSource && target.IsOpen)
            target.Storage.Reject(image);
        if (!hasSource || !target.IsOpen || !PushedReference.TryParse(image, out var name))
            return;
        target.Storage.Import(ImageCatalog.ImportRequest(office.State, name, taggedAt: 0));
        scenario.Count(Effect.ImageCopied);
    }
}
