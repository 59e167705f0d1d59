using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>The <see cref="ServiceOptions"/> for the user and the environment of a container.</summary>
public static class ContainerOptions
{
    /// <summary>A label of a volume, not of a service: with <c>true</c>, a new volume gets mode 0777.</summary>
    public const string WorldWritableLabel = "swarmnet.world-writable";

    /// <summary>A label of a volume: with <c>true</c>, all replicas share one copy, and so run on one node.</summary>
    public const string SingleCopyLabel = "swarmnet.single-copy";

    public static readonly ServiceOption<int?> FsGroup = PodOptions.TemplateOption(
        "swarmnet.fs-group", "--fs-group", Optional(Count()),
        help: "Group id that owns the volumes and files of each task, and that its containers join",
        activeWhen: group => group is not null);

    public static readonly ServiceOption<bool> RunAsNonRoot = PodOptions.TemplateOption(
        "swarmnet.run-as-non-root", "--run-as-non-root", Switch,
        help: "Refuse to start a container whose user is root",
        defaultText: "false", activeWhen: isOn => isOn,
        conflict: spec => ContainerUser.IsRoot(spec.Template.Container.User)
            ? "label swarmnet.run-as-non-root: the container's user is root: choose another user"
            : null);

    public static readonly ServiceOption<bool> ExpandsVariables = PodOptions.TemplateOption(
        "swarmnet.expand-variables", "--expand-variables", Switch,
        help: "Expand $(NAME) in variables, the command and its arguments; $$ is a dollar sign",
        defaultText: "false", activeWhen: isOn => isOn);

    public static ImmutableArray<ServiceOption> All { get; } = [FsGroup, RunAsNonRoot, ExpandsVariables];

    public static bool IsWorldWritable(Mount mount) =>
        mount.Volume?.Labels.GetValueOrDefault(WorldWritableLabel) == "true";

    public static bool IsSingleCopy(Mount mount) => mount.Volume?.Labels.GetValueOrDefault(SingleCopyLabel) == "true";
}
