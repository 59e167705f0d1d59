using static Orchestrator.Model.Options.OptionTypes;

namespace Orchestrator.Model.Options;

/// <summary>The <see cref="ServiceOptions"/> for replicas with a stable identity.</summary>
public static class IdentityOptions
{
    public static readonly ServiceOption<bool> Ordered = new("swarmnet.ordered", Switch, "false")
    {
        Flag = "--ordered",
        Help = "Start each replica after the previous one is ready; update from the highest slot down",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = false,
        RequiredFormat = 14,
        RequiredAbility = AgentAbilities.Pods,
    };

    public static readonly ServiceOption<string> Subdomain = new("swarmnet.subdomain", Text("name"))
    {
        Flag = "--subdomain",
        Help = "Headless service name below which each task's host name is fully qualified",
        ActiveWhen = text => text.Length > 0,
        ReplacesTasks = true,
        RequiredFormat = 14,
        RequiredAbility = AgentAbilities.Pods,
    };

    public static ImmutableArray<ServiceOption> All { get; } = [Ordered, Subdomain];
}
