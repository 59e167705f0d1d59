using System.Text.Json.Nodes;
using static Orchestrator.Tests.Integration.Differential.ServiceView;

namespace Orchestrator.Tests.Integration.Differential;

/// <summary>Reads a cluster's objects through the Docker API, and what its tasks see from inside their containers.</summary>
internal sealed class Observer(string managerSocket, IEnumerable<string> engineSockets) : IDisposable
{
    private const string TaskLabel = "com.docker.swarm.task.id";

    /// <summary>Prints a task's files, and then each name that responds, with the service that responded.</summary>
    private const string Probe = """
        cd /seen || exit
        echo "$(cat version) secret=$(cat /run/secrets/key) config=$(cat /settings) data=$(cat /data/first)"
        for name; do echo "$name:$(timeout 5 wget -qO- "http://$name/name")" & done
        wait
        """;

    private readonly ApiSocket _manager = new(managerSocket);
    private readonly ApiSocket[] _engines = [.. engineSockets.Select(socket => new ApiSocket(socket))];

    public async Task<Observation> ReadAsync()
    {
        var tasks = await ListAsync(_manager, "/tasks");
        var tasksByService = tasks.ToLookup(task => (string?)task["ServiceID"]);
        var services = (await ListAsync(_manager, "/services"))
            .Select(service => new ServiceView(service, [.. tasksByService[(string?)service["ID"]]]))
            .OrderBy(service => service.Name, StringComparer.Ordinal).ToImmutableArray();
        var networks = (await ListAsync(_manager, "/networks")).Where(network => (string?)network["Driver"] == "overlay")
            .ToImmutableDictionary(network => $"{network["Id"]}", network => $"{network["Name"]}");
        var facts = Transcript.NoFacts
            .Union(services.Select(service => service.Describe()))
            .Union(networks.Values.Select(name => $"network {name}"))
            .Union((await ListAsync(_manager, "/secrets")).Select(secret => $"secret {secret["Spec"]!["Name"]}"))
            .Union((await ListAsync(_manager, "/configs")).Select(config => $"config {config["Spec"]!["Name"]}"))
            .Union((await ListAsync(_manager, "/nodes")).Select(node =>
                $"node {node["Description"]!["Hostname"]} {node["Spec"]!["Availability"]} zone={node["Spec"]!["Labels"]?["zone"]}"));

        var containers = await ContainersAsync();
        var running = containers.Where(container => container.IsRunning).ToArray();
        var known = services.SelectMany(service => service.Tasks).ToDictionary(task => $"{task["ID"]}");
        ImmutableArray<string> unsettled =
        [
            .. services.Where(service => !service.IsSettled).Select(service => service.DescribeTasks()),
            .. containers.Where(container => !known.ContainsKey(container.Task))
                .Select(container => $"the container of the removed task {container.Task} exists"),
            .. known.Where(task => IsRunning(task.Value) != running.Any(container => container.Task == task.Key))
                .Select(task => $"the state of task {task.Key} is not that of its container"),
        ];
        if (unsettled.IsEmpty)
            facts = facts.Union(await DescribeTasksAsync(services, running));
        return new Observation(services, networks, facts, unsettled);
    }

    public void Dispose()
    {
        _manager.Dispose();
        foreach (var engine in _engines)
            engine.Dispose();
    }

    private static async Task<JsonNode[]> ListAsync(ApiSocket api, string url) => [.. Items(await api.ReadAsync(url))];

    private async Task<List<Container>> ContainersAsync()
    {
        var containers = new List<Container>();
        foreach (var (index, engine) in _engines.Index())
            containers.AddRange(
                from json in await ListAsync(engine, "/containers/json?all=1")
                let task = (string?)json["Labels"]?[TaskLabel]
                where task is not null && !IsBroken(json["Image"]) // Swarm mode leaks some of those
                select new Container(index + 1, $"{json["Id"]}", task, (string?)json["State"] == "running"));
        return containers;
    }

    private async Task<IEnumerable<string>> DescribeTasksAsync(ImmutableArray<ServiceView> services, Container[] running)
    {
        string[] names = [.. services.SelectMany(service => new[] { service.Name, CommandGenerator.AliasOf(service.Name) })];
        var lines = await Task.WhenAll(running.Select(async container =>
        {
            var service = services.Single(service => service.Tasks.Any(task => (string?)task["ID"] == container.Task));
            // Each constraint of the generator selects one host. Otherwise, the scheduler may choose.
            var hasFixedHost = service.IsGlobal || (service.Constraints.Length > 0 && !service.IsPaused);
            return $"{service.Name}{(hasFixedHost ? $" on host{container.Host}" : "")}: {await ProbeAsync(container, names)}";
        }));
        return lines.CountBy(line => line).Select(group => $"tasks {group.Value} x {group.Key}");
    }

    private async Task<string> ProbeAsync(Container container, string[] names)
    {
        var inspected = await _engines[container.Host - 1].GetAsync($"/containers/{container.Id}/json");
        var pid = (int?)inspected.Json["State"]?["Pid"] ?? 0;
        if (pid == 0)
            return "has ended";
        var result = await Programs.RunAsync(
            "nsenter", ["-t", $"{pid}", "--mount", "--net", "--pid", "/bin/busybox", "sh", "-c", Probe, "probe", .. names]);
        var lines = result.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var reached = lines.Skip(1).Select(line => line.Split(':')).Where(pair => pair[1].Length > 0)
            .Select(pair => pair[0] == pair[1] ? pair[0] : $"{pair[0]}({pair[1]})").Order(StringComparer.Ordinal);
        return $"{lines.FirstOrDefault()} reaches={string.Join(',', reached)}";
    }

    private sealed record Container(int Host, string Id, string Task, bool IsRunning);
}
