using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>A project that still runs under Docker Compose has networks with the names that its stack needs.</summary>
internal static class ComposeNetworks
{
    private const string ProjectLabel = "com.docker.compose.project";

    /// <returns>null unless Docker Compose has created the network</returns>
    public static string? ProblemOf(NetworkDto network) =>
        network.Labels?.GetValueOrDefault(ProjectLabel) is { } project
            ? $"network {network.Name} belongs to the Compose project {SanitizedText.Of(project)}: run docker compose "
                + "down before you deploy"
            : null;

    /// <summary>Users need the preview before they remove the project, to learn which data they must copy.</summary>
    public static StackState OmitInPreview(Invocation cli, StackPlan plan, StackState state)
    {
        var names = plan.Networks.Where(network => network.Request is not null).Select(network => network.Name);
        var taken = state.Networks.Where(network => network.Scope == "local" && names.Contains(network.Name))
            .Where(network => ProblemOf(network) is not null).ToList();
        cli.Warn(taken.Take(1).Select(network => ProblemOf(network)!));
        return state with { Networks = [.. state.Networks.Except(taken)] };
    }
}
