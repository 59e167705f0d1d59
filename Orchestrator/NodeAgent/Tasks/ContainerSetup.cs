using System.Globalization;
using Orchestrator.Core.Options;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Secrets;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Applies variables from secrets and the <see cref="ContainerOptions"/> to one container.</summary>
internal static class ContainerSetup
{
    private const uint GroupRead = 0b000_100_000;

    /// <param name="container">with templates expanded</param>
    /// <param name="context">its labels are the container's options</param>
    /// <returns>a spec that refers only to files. It may contain secrets: never store or log it</returns>
    /// <exception cref="RuntimeException">Pending: a secret is yet to arrive; Rejected: a value is unusable</exception>
    public static ContainerSpec Apply(ContainerSpec container, TemplateContext context, TaskFileStore files)
    {
        var labels = context.ServiceLabels;
        if (ContainerOptions.ExpandsVariables.Read(labels) || container.HasFileVariables())
            container = WithVariables(container, context, files, all => all.ApplyTo(container, ExecProbes(labels))) with
            {
                Secrets = container.Secrets.RemoveAll(PodFeatures.IsVariable),
                Configs = container.Configs.RemoveAll(PodFeatures.IsVariable),
            };
        return ContainerOptions.FsGroup.Read(labels) is { } group
            ? WithGroup(container, group.ToString(CultureInfo.InvariantCulture))
            : container;
    }

    /// <summary>Expands the command line of an exec probe. The parameters are those of <see cref="Apply"/>.</summary>
    public static ImmutableArray<string> ExpandProbeCommand(
        ImmutableArray<string> args, ContainerSpec container, TemplateContext context, TaskFileStore files) =>
        WithVariables(container, context, files, all => all.CommandOfProbe(args));

    private static T WithVariables<T>(
        ContainerSpec container, TemplateContext context, TaskFileStore files, Func<ContainerVariables, T> use)
    {
        try
        {
            return use(new ContainerVariables(files.VariablesOf(container, context), container.Env,
                ContainerOptions.ExpandsVariables.Read(context.ServiceLabels)));
        }
        catch (VariableException e)
        {
            throw RuntimeException.Rejected(e.Message, e);
        }
    }

    private static IEnumerable<ImmutableArray<string>> ExecProbes(IReadOnlyDictionary<string, string> labels) =>
        ProbeOptions.Kinds.Select(kind => kind.Read(labels)).Where(probe => probe?.Kind == ProbeKind.Exec)
            .Select(probe => ProbeSyntax.ArgumentsOf(probe!.Target));

    private static ContainerSpec WithGroup(ContainerSpec container, string group)
    {
        return container with
        {
            Groups = container.Groups.Contains(group) ? container.Groups : container.Groups.Add(group),
            Secrets = [.. container.Secrets.Select(Shared)],
            Configs = [.. container.Configs.Select(Shared)],
        };

        // Clients send 0 when the user has chosen no group.
        FileReference Shared(FileReference file) =>
            file.Group is "" or "0" || file.Group == group
                ? file with { Group = group, Mode = file.Mode | GroupRead }
                : file;
    }
}
