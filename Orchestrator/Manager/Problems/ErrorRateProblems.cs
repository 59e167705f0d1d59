namespace Orchestrator.Manager.Problems;

/// <summary>Services for which a node's proxy reports a sustained rate of server errors. Pure.</summary>
internal static class ErrorRateProblems
{
    public static IEnumerable<Problem> Of(StateSnapshot state, DateTimeOffset now)
    {
        var reports = state.Nodes.Values.Where(node => node.IsReady)
            .SelectMany(node => node.Description.Networking?.ErringServices ?? [], (node, id) => (node, id))
            .ToLookup(pair => pair.id, pair => pair.node.Description.Hostname);
        foreach (var hosts in reports)
        {
            if (state.Service(hosts.Key) is not { } service)
                continue;
            var name = ServiceProblems.ArgumentsOf(service);
            var finding = new Finding(
                Severity.Error, ServiceProblems.Check, $"service {service.UniqueName} has a high error rate",
                $"for {ErrorRates.Minutes} minutes, at least {ErrorRates.Percent}% of its requests through "
                + $"{RouteProblems.Names([.. hosts])} have failed with a 5xx status",
                $"find the paths with swarmnet route logs --summary --since 10m {name}, and see swarmnet service logs "
                + name + (ServiceAdvice.Rollback(state, service, now) is { } rollback ? $"; {rollback}" : ""));
            // The proxies have already waited for the errors to last.
            yield return Problem.Of(ProblemKind.Errors, service, finding)
                with { MayBeTransient = false, MayBeEffect = true };
        }
    }
}
