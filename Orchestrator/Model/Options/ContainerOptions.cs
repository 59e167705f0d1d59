using static Orchestrator.Model.Options.OptionTypes;

namespace Orchestrator.Model.Options;

/// <summary>The <see cref="ServiceOptions"/> for the user and the environment of a container.</summary>
public static class ContainerOptions
{
    public static readonly ServiceOption<int?> FsGroup = new("swarmnet.fs-group", Optional(Count()))
    {
        Flag = "--fs-group",
        Help = "Group id that owns the volumes and files of each task, and that its containers join",
        ActiveWhen = group => group is not null,
        ReplacesTasks = true,
        RequiredFormat = 14,
        RequiredAbility = AgentAbilities.Pods,
    };

    public static readonly ServiceOption<bool> RunAsNonRoot = new("swarmnet.run-as-non-root", Switch, "false")
    {
        Flag = "--run-as-non-root",
        Help = "Refuse to start a container whose user is root",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = true,
        RequiredFormat = 14,
        RequiredAbility = AgentAbilities.Pods,
    };

    public static readonly ServiceOption<bool> ExpandsVariables = new("swarmnet.expand-variables", Switch, "false")
    {
        Flag = "--expand-variables",
        Help = "Expand $(NAME) in variables, the command and its arguments; $$ is a dollar sign",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = true,
        RequiredFormat = 14,
        RequiredAbility = AgentAbilities.Pods,
    };

    public static ImmutableArray<ServiceOption> All { get; } = [FsGroup, RunAsNonRoot, ExpandsVariables];
}
