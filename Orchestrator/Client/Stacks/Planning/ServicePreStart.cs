using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Translates a service's <c>pre_start</c> hooks into one-shots that it awaits. They run in order, with its
/// volumes, variables and networks, whenever the service or one of the hooks changes.</summary>
internal sealed class ServicePreStart(PlannedService owner, Section service, Stack stack)
{
    private const string Key = "pre_start";

    private static readonly string[] InheritedLabels =
    [
        ServiceOptions.Pull.Label, ServiceOptions.NetworkFrom.Label, IsolationOptions.Runtime.Label,
        IsolationOptions.CloudMetadata.Label,
    ];

    private TaskSpecDto Template => owner.Spec.TaskTemplate!;

    /// <returns>the hooks, and then the service with its dependency on the last one</returns>
    public List<PlannedService> Plan()
    {
        if (service.Has(Key) && !stack.IsCompose)
            service.Error(Key, $"requires the top-level key {SemanticsKey.Compose}");
        List<Section> sections = stack.IsCompose ? [.. service.Sections(Key)] : [];
        if (sections.Count == 0)
            return [owner];
        var dependencies = ServiceOptions.DependsOn.Read(owner.Spec.Labels);
        List<PlannedService> planned = [];
        foreach (var section in sections)
            planned.Add(section.ReadAll(hook => Plan(hook, $"{owner.Key}-pre-start-{planned.Count + 1}", Awaited())));
        owner.Spec.Labels = owner.Spec.Labels!.ToImmutableSortedDictionary(StringComparer.Ordinal)
            .SetItem(ServiceOptions.DependsOn.Label, Awaited());
        planned.Add(owner);
        var names = planned.ConvertAll(item => item.Spec.Name!);
        return planned.ConvertAll(item => item with
        {
            RestartsWith = [.. owner.RestartsWith ?? [], .. names.Where(name => name != item.Spec.Name)],
        });

        string Awaited() => string.Join(',', planned is [.., var last]
            ? dependencies.Add(new(last.Spec.Name!, StartCondition.Completed))
            : dependencies);
    }

    private PlannedService Plan(Section hook, string key, string dependencies)
    {
        StackNaming.CheckName(stack.Naming.HostNameOf(key), hook);
        if (stack.Services.Defines(key))
            hook.Error($"the hook runs as the service {key}, which the files define too: rename that service");
        if (hook.Flag("per_replica") == true)
            hook.Error("per_replica", "not supported: use x-swarmnet-pod with kind: init");
        var container = Container(hook, key);
        var labels = owner.Spec.Labels!.Where(label => InheritedLabels.Contains(label.Key)).ToDictionary();
        labels[StackLabels.Image] = hook.Text("image") ?? owner.Spec.Labels![StackLabels.Image];
        labels[ServiceOptions.Run.Label] = "on-change";
        if (dependencies.Length > 0)
            labels[ServiceOptions.DependsOn.Label] = dependencies;
        if (hook.Flag("privileged") == true)
            labels[ServiceOptions.Privileged.Label] = "true";
        var spec = new ServiceSpecDto
        {
            Name = stack.Naming.HostNameOf(key),
            Labels = stack.Naming.Label(labels),
            TaskTemplate = new TaskSpecDto
            {
                ContainerSpec = container,
                RestartPolicy = new RestartPolicyDto { Condition = "none" },
                Placement = Template.Placement is { Constraints: { } rules } ? new() { Constraints = rules } : null,
                Networks = Template.Networks?.Select(network => network with { Aliases = null }).ToList(),
            },
            Mode = new() { Replicated = new() { Replicas = owner.Spec.Mode?.Replicated?.Replicas == 0 ? 0UL : 1 } },
        };
        return new(key, spec, hook.Location) { VolumesFrom = [new() { Service = owner.Spec.Name!, ReadOnly = false }] };
    }

    private ContainerSpecDto Container(Section hook, string key)
    {
        var variables = ServiceVariables.Of(hook, stack.Project) ?? [];
        return new ContainerSpecDto
        {
            Image = hook.Has("image") ? ServiceContainer.Image(key, hook, stack) : Template.ContainerSpec!.Image,
            Labels = stack.Naming.Label(null),
            Args = ServiceContainer.CommandLine(hook, "command"),
            User = hook.Text("user"),
            Dir = hook.Text("working_dir"),
            Env = [.. variables.UnionBy(Template.ContainerSpec!.Env ?? [], entry => entry.Split('=')[0])],
        };
    }
}
