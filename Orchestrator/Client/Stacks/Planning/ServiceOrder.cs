using Orchestrator.Client.Stacks.Reading;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads a service's dependencies: <c>depends_on</c> and <c>volumes_from</c>.</summary>
internal sealed class ServiceOrder(Section service, Stack stack)
{
    public const string DependsOn = "depends_on";

    private const string VolumesFrom = "volumes_from";
    private const string Healthy = "service_healthy";
    private const string Completed = "service_completed_successfully";

    /// <summary>With Compose's semantics, all volumes have names, so the service mounts them itself. It then keeps
    /// running when its source is replaced.</summary>
    public ImmutableArray<VolumeSourceDto> InheritedVolumes => stack.IsCompose ? [.. Sources()] : [];

    public IEnumerable<KeyValuePair<string, string>> Labels()
    {
        // A source starts first, because its image may fill the volumes.
        var dependencies = Dependencies().Concat(InheritedVolumes.Select(
            source => new StartAfter(source.Service, StartCondition.Started))).DistinctBy(after => after.Service);
        if (string.Join(',', dependencies) is { Length: > 0 } list)
            yield return KeyValuePair.Create(ServiceOptions.DependsOn.Label, list);
        var sources = string.Join(',', Sources().Select(source => source.Service + (source.ReadOnly ? ":ro" : "")));
        if (sources.Length > 0 && !stack.IsCompose)
            yield return KeyValuePair.Create(ServiceOptions.VolumesFrom.Label, sources);
    }

    /// <inheritdoc cref="DesiredServiceDto.RestartsWith"/>
    public ImmutableArray<string> RestartsWith() =>
    [
        .. from entry in service.Children(DependsOn)
           where stack.IsCompose && entry.Value.Flag("restart") == true && stack.Services.Enabled.ContainsKey(entry.Key)
           select stack.Naming.HostNameOf(entry.Key),
    ];

    /// <summary>The services whose successful completion another service awaits, or that state when they run.</summary>
    public static HashSet<string> OneShots(ServiceSelection services) =>
    [
        .. services.Enabled.Values.SelectMany(service => service.Children(DependsOn))
            .Where(entry => ConditionOf(entry.Value) == Completed).Select(entry => entry.Key),
        .. services.Enabled
            .Where(entry => ServiceOptions.DeclareOneShot(entry.Value.Child("deploy")?.Map("labels")))
            .Select(entry => entry.Key),
    ];

    /// <summary>Sorts each service after its dependencies, and otherwise keeps the given order.</summary>
    /// <param name="onOutside">called with a service, and a dependency of it that is not among those to sort</param>
    public static List<string> Sort(
        IReadOnlyDictionary<string, Section> services, Action<Section, string, SourceLocation>? onOutside = null)
    {
        var sorted = new List<string>();
        var seen = new Dictionary<string, bool>(StringComparer.Ordinal);
        foreach (var key in services.Keys)
            Visit(key);
        return sorted;

        void Visit(string key)
        {
            if (seen.TryGetValue(key, out var isDone))
            {
                if (!isDone)
                    services[key].Error(DependsOn, $"dependency cycle: {key} depends on itself");
                return;
            }
            seen[key] = false;
            foreach (var (other, options) in services[key].Children(DependsOn))
                if (services.ContainsKey(other))
                    Visit(other);
                else
                    onOutside?.Invoke(services[key], other, options.Location);
            seen[key] = true;
            sorted.Add(key);
        }
    }

    private static string? ConditionOf(Section options) =>
        options.Choice("condition", "service_started", Healthy, Completed);

    private IEnumerable<StartAfter> Dependencies()
    {
        foreach (var (other, options) in service.Children(DependsOn))
        {
            var condition = ConditionOf(options) switch
            {
                Healthy => StartCondition.Healthy,
                Completed => StartCondition.Completed,
                _ => StartCondition.Started,
            };
            var isRequired = options.Flag("required") ?? true;
            if (stack.IsCompose)
                options.Flag("restart"); // for RestartsWith
            else
                options.Ignore("restart", "a service keeps running when its dependency restarts",
                    difference: "depends_on restarts no service");
            options.ReportUnknownKeys();
            // A task's own init containers and sidecars always start first.
            if (stack.Services.OwnerOf(other) is { } owner
                && stack.Services.Enabled.GetValueOrDefault(owner) == service)
                continue;
            if (stack.IsCompose && HasNoReplicas(other)) // such as a base image; Docker Compose does not wait either
                continue;
            var problem = stack.Services.ProblemOf(other);
            if (problem is null)
                yield return new StartAfter(stack.Naming.HostNameOf(other), condition)
                {
                    IsOptional = !isRequired, IsOrdered = stack.IsCompose && condition != StartCondition.Completed,
                };
            else if (isRequired)
                service.Warning(DependsOn, $"has no effect: {problem}", options.Location);
        }
    }

    private bool HasNoReplicas(string key) => stack.Services.Enabled.GetValueOrDefault(key) is { } other
        && (other.Child("deploy")?.Find("replicas") ?? other.Find("scale")) is YamlText { Text: "0" };

    private IEnumerable<VolumeSourceDto> Sources()
    {
        foreach (var text in service.Texts(VolumesFrom))
        {
            var parts = text.Text.Split(':');
            if (parts[0] == "container")
                service.Error(VolumesFrom, "a container exists on one node only: specify a service of the stack");
            else if (stack.Services.ProblemOf(parts[0]) is { } problem)
                service.Error(VolumesFrom, problem);
            else
                yield return new() { Service = stack.Naming.HostNameOf(parts[0]), ReadOnly = parts is [_, "ro"] };
        }
    }
}
