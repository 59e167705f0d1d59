namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Selects the services that may be setup steps. The managers check the rest of the spec, and decide by the
/// service's first run.</summary>
internal static class SetupServices
{
    /// <summary>The keys that mark a server, but may leave no trace in the spec.</summary>
    private static readonly string[] KeysOfServers = ["deploy", "expose", "x-swarmnet-autoscale"];

    public static bool MayFinish(Section service, Stack stack) =>
        stack.Semantics == Semantics.Unstated && !KeysOfServers.Any(service.Has);
}
