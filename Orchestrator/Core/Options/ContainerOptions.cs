using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>The <see cref="ServiceOptions"/> for the user and the environment of a container.</summary>
public static class ContainerOptions
{
    /// <summary>A label of a volume, not of a service: with <c>true</c>, a new volume gets mode 0777.</summary>
    public const string WorldWritableLabel = "swarmnet.world-writable";

    public static readonly ServiceOption<int?> FsGroup = new("swarmnet.fs-group", Optional(Count()))
    {
        Flag = "--fs-group",
        Help = "Group id that owns the volumes and files of each task, and that its containers join",
        ActiveWhen = group => group is not null,
        ReplacesTasks = true,
        RequiredFormat = Formats.Pods,
        RequiredCapability = AgentCapabilities.Pods,
    };

    public static readonly ServiceOption<bool> RunAsNonRoot = new("swarmnet.run-as-non-root", Switch, "false")
    {
        Flag = "--run-as-non-root",
        Help = "Refuse to start a container whose user is root",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = true,
        RequiredFormat = Formats.Pods,
        RequiredCapability = AgentCapabilities.Pods,
        Conflict = spec => ContainerUser.IsRoot(spec.Template.Container.User)
            ? "label swarmnet.run-as-non-root: the container's user is root: choose another user"
            : null,
    };

    public static readonly ServiceOption<bool> ExpandsVariables = new("swarmnet.expand-variables", Switch, "false")
    {
        Flag = "--expand-variables",
        Help = "Expand $(NAME) in variables, the command and its arguments; $$ is a dollar sign",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = true,
        RequiredFormat = Formats.Pods,
        RequiredCapability = AgentCapabilities.Pods,
    };

    public static ImmutableArray<ServiceOption> All { get; } = [FsGroup, RunAsNonRoot, ExpandsVariables];

    public static bool IsWorldWritable(Mount mount) =>
        mount.Volume?.Labels.GetValueOrDefault(WorldWritableLabel) == "true";
}
