using Orchestrator.Core.Options;

namespace Orchestrator.Client.Stacks.Planning;

/// <summary>Reads a service's dependencies: <c>depends_on</c> and <c>volumes_from</c>.</summary>
internal static class ServiceOrder
{
    public const string DependsOn = "depends_on";

    private const string VolumesFrom = "volumes_from";
    private const string Completed = "service_completed_successfully";

    public static IEnumerable<KeyValuePair<string, string>> Labels(Section service, Stack stack)
    {
        var dependencies = string.Join(',', Dependencies(service, stack));
        if (dependencies.Length > 0)
            yield return KeyValuePair.Create(ServiceOptions.DependsOn.Label, dependencies);
        var sources = string.Join(',', Sources(service, stack));
        if (sources.Length > 0)
            yield return KeyValuePair.Create(ServiceOptions.VolumesFrom.Label, sources);
    }

    /// <summary>The services whose successful completion another service awaits, or that state when they run.</summary>
    public static HashSet<string> OneShots(ServiceSelection services) =>
    [
        .. services.Enabled.Values.SelectMany(service => service.Children(DependsOn))
            .Where(entry => ConditionOf(entry.Value) == Completed).Select(entry => entry.Key),
        .. services.Enabled
            .Where(entry => entry.Value.Child("deploy")?.Map("labels")?.ContainsKey(ServiceOptions.Run.Label) == true)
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
        options.Choice("condition", "service_started", "service_healthy", Completed);

    private static IEnumerable<string> Dependencies(Section service, Stack stack)
    {
        foreach (var (other, options) in service.Children(DependsOn))
        {
            var condition = ConditionOf(options);
            var isRequired = options.Flag("required") ?? true;
            options.Ignore("restart", "a service keeps running when its dependency restarts");
            options.ReportUnknownKeys();
            // A task's own init containers and sidecars always start first.
            if (stack.Services.OwnerOf(other) is { } owner
                && stack.Services.Enabled.GetValueOrDefault(owner) == service)
                continue;
            var problem = stack.Services.ProblemOf(other);
            if (problem is null && !isRequired && condition is (Completed or "service_healthy"))
                options.Warning("required", $"the service waits for {other} even if that fails");
            if (problem is null)
                yield return stack.Naming.HostNameOf(other) + (condition switch
                {
                    "service_healthy" => ":healthy",
                    Completed => ":completed",
                    _ => "",
                });
            else if (isRequired)
                service.Warning(DependsOn, $"has no effect: {problem}", options.Location);
        }
    }

    private static IEnumerable<string> Sources(Section service, Stack stack)
    {
        foreach (var text in service.Texts(VolumesFrom))
        {
            var parts = text.Text.Split(':');
            if (parts[0] == "container")
                service.Error(VolumesFrom, "a container exists on one node only: specify a service of the stack");
            else if (stack.Services.ProblemOf(parts[0]) is { } problem)
                service.Error(VolumesFrom, problem);
            else
                yield return stack.Naming.HostNameOf(parts[0]) + (parts is [_, "ro"] ? ":ro" : "");
        }
    }
}
