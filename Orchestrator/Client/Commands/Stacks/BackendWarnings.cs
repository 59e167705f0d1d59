using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The gateway cannot hold the requests that a site's own proxy sends to the application behind it.</summary>
internal static class BackendWarnings
{
    public static IEnumerable<string> Of(StackSteps steps)
    {
        var sites = (
            from step in steps.Services
            where !GatewayOptions.Domains.Read(step.Wanted.Labels).IsEmpty
            from dependency in ServiceOptions.DependsOn.Read(step.Wanted.Labels)
            where !step.AwaitedJobs.Contains(dependency.Service)
            select (dependency.Service, Site: step.Name)).ToLookup(pair => pair.Service, pair => pair.Site);
        return steps.Services.Where(step => sites.Contains(step.Name) && IsInterrupted(step)).Select(step =>
            $"requests to {sites[step.Name].First()} may fail while the only task of {step.Name} is replaced. If "
            + $"{step.Name} serves HTTP, set {HttpOptions.Ports.Label} in its deploy.labels to have them held.");
    }

    private static bool IsInterrupted(ServiceStep step) =>
        step is { Change.Replaced: > 0, Wanted.Mode.Replicated.Replicas: null or 1 }
        && step.Wanted.UpdateConfig?.Order is null
        && GatewayOptions.Domains.Read(step.Wanted.Labels).IsEmpty
        && HttpOptions.Ports.Read(step.Wanted.Labels).IsEmpty;
}
