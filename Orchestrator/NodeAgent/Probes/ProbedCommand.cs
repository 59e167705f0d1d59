using Orchestrator.Core.Options;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Probes;

/// <summary>Gives the exec probes of a container its variables.</summary>
internal static class ProbedCommand
{
    /// <exception cref="Runtime.RuntimeException">NotYet: the daemon has restarted, and lacks the secrets</exception>
    public static async Task<ImmutableArray<string>> ExpandAsync(
        AgentContext agent, Assignment task, ImmutableArray<string> words, CancellationToken ct)
    {
        if (!ContainerOptions.ExpandsVariables.Read(task.ServiceLabels)
            || !words.Any(word => word.Contains('$', StringComparison.Ordinal)))
            return words;
        var context = await ContextAsync(agent, task, ct);
        return ContainerSetup.CommandOfProbe(
            words, TemplateExpander.Expand(task.Template.Container, context), context, agent.Files);
    }

    /// <summary>The values with which the container's templates were expanded.</summary>
    public static async Task<TemplateContext> ContextAsync(AgentContext agent, Assignment task, CancellationToken ct)
    {
        var container = task.Template.Container;
        // Only the runtime knows the platform, and asking it is slow.
        var node = container.Env.Any(entry => entry.Contains(".Node.Platform", StringComparison.Ordinal))
            || agent.Files.HasTemplateWith(container, ".Node.Platform"u8)
            ? await agent.Runtime.DescribeAsync(ct)
            : new NodeDescription();
        return TemplateContext.Of(task, node with { Hostname = agent.Options.Hostname });
    }
}
