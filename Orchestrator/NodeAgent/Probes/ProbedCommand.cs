using Orchestrator.Core.Options;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Probes;

/// <summary>Expands a container's variables in the command line of its exec probes.</summary>
internal static class ProbedCommand
{
    /// <exception cref="Runtime.RuntimeException">Pending: the daemon has restarted, and lacks the secrets</exception>
    public static async Task<ImmutableArray<string>> ExpandAsync(
        AgentContext agent, Assignment task, ImmutableArray<string> args, CancellationToken ct)
    {
        if (!ContainerOptions.ExpandsVariables.Read(task.ServiceLabels)
            || !args.Any(arg => arg.Contains('$', StringComparison.Ordinal)))
            return args;
        var context = await ContextAsync(agent, task, ct);
        return ContainerSetup.ExpandProbeCommand(
            args, TemplateExpander.Expand(task.Template.Container, context), context, agent.Files);
    }

    /// <summary>The values with which the container's templates were expanded.</summary>
    public static async Task<TemplateContext> ContextAsync(AgentContext agent, Assignment task, CancellationToken ct)
    {
        var container = task.Template.Container;
        // Only the runtime knows the platform, and that query is slow.
        var node = container.Env.Any(entry => entry.Contains(".Node.Platform", StringComparison.Ordinal))
            || agent.Files.HasTemplateWith(container, ".Node.Platform"u8)
            ? await agent.Runtime.DescribeAsync(ct)
            : new NodeDescription();
        return TemplateContext.Of(task, node with { Hostname = agent.Options.Hostname });
    }
}
