using Orchestrator.Control.Traffic;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The leader's canary loop, as events. Each running container serves some requests for each poll.</summary>
internal sealed class CanaryWork(DataScenario scenario, Office office)
{
    private const int RequestsPerPoll = 20;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(ServiceId, DateTimeOffset?), CanaryEvidence> _evidence = [];

    public void Schedule() => office.After(Interval, () =>
    {
        var (state, now) = (office.State, office.Now);
        foreach (var service in state.Services.Values.Where(CanaryAnalysis.Applies))
        {
            var update = (service.Id, service.UpdateStatus!.StartedAt);
            var poll = state.Nodes.Values.Where(node => !node.IsDown)
                .ToDictionary(node => node.Id, node => Poll(new NodeConnection(scenario, office, node.Id), service));
            _evidence[update] = _evidence.GetValueOrDefault(update, new(now)).With(state, service, poll, now);
            office.Write(CanaryAnalysis.Decide(state, service, _evidence[update], now), _ => { });
        }
        Schedule();
    });

    /// <summary>Each poll has a new epoch, so its counters are increments.</summary>
    private NodeTraffic Poll(NodeConnection node, Service service)
    {
        if (!node.IsOpen)
            return new NodeTraffic { Error = "the node is unreachable" };
        var attempts =
            from container in node.Host.Runtime.Running
            let task = office.State.Task(container.TaskId)
            where task?.ServiceId == service.Id
            group container.Assignment.Template.Container.Image by task.Revision into images
            select new AttemptCounters
            {
                Service = service.Id, Revision = images.Key, Attempts = RequestsPerPoll * images.Count(),
                Failures = RequestsPerPoll * images.Count(image => Images.Is(image, Images.ServesErrors)),
            };
        return new NodeTraffic { Epoch = office.Now, Attempts = [.. attempts] };
    }
}
