using System.Text.Json.Nodes;
using Orchestrator.Client.Stacks;

namespace Orchestrator.Tests.Support.Stacks;

/// <summary>A folder with Compose files, the commands that deploy them, and Docker's recorded results.</summary>
internal sealed class DockerStack
{
    public DockerStack(string path)
    {
        Path = path;
        var results = JsonNode.Parse(File.ReadAllText(System.IO.Path.Combine(path, "golden", "result.json")))!.AsArray();
        Commands = [.. File.ReadLines(System.IO.Path.Combine(path, "cmd")).Select((line, at) => Read(line, results[at]!["deploy"]!))];
    }

    public string Path { get; }

    public ImmutableArray<DockerCommand> Commands { get; }

    /// <summary>The final cluster state; null if nothing was deployed.</summary>
    public JsonObject? State => System.IO.Path.Combine(Path, "golden", "state.json") is var file && File.Exists(file)
        ? Known(JsonNode.Parse(File.ReadAllText(file))!.AsObject()) : null;

    /// <summary>Commands that create the stack's prerequisites.</summary>
    public string[] Setup => System.IO.Path.Combine(Path, "setup") is var file && File.Exists(file) ? File.ReadAllLines(file) : [];

    /// <summary>The volumes that must exist before swarmnet deploys the stack. Docker creates them empty.</summary>
    public IEnumerable<string> ExternalVolumes => Commands
        .SelectMany(command => StackPlanner.Plan(command.Input).Services)
        .SelectMany(service => service.Spec.TaskTemplate!.ContainerSpec!.Mounts ?? [])
        .Where(mount => mount is { Source.Length: > 0, VolumeOptions: { DriverConfig: null } options }
            && options.Labels?.ContainsKey("com.docker.stack.namespace") != true)
        .Select(mount => mount.Source!.Replace("{{.Task.Slot}}", "1", StringComparison.Ordinal)).Distinct();

    private DockerCommand Read(string line, JsonNode result)
    {
        var words = ShellWords.Split(line);
        var own = words.TakeWhile(word => word.Contains('=', StringComparison.Ordinal)).ToArray();
        var file = System.IO.Path.Combine(Path, "env");
        var variables = (File.Exists(file) ? File.ReadLines(file) : []).Concat(own).Select(text => text.Split('=', 2));
        var environment = new Dictionary<string, string> { ["HOME"] = "/home/user", ["PWD"] = Path, ["PATH"] = "/bin" };
        foreach (var variable in variables)
            environment[variable[0]] = variable[1];
        var input = new ComposeInput
        {
            Name = words[^1],
            Files = [.. words.Where((_, at) => at > 0 && words[at - 1] == "-c")],
            Folder = Path,
            Home = environment["HOME"],
            Variable = environment.GetValueOrDefault,
            ReadFile = path => File.Exists(path) ? File.ReadAllBytes(path) : null,
        };
        return new DockerCommand(input, (int)result["exit"]! != 0, (string)result["stderr"]!, environment);
    }

    /// <summary>Removes the values that the engine chose or that other requests determine.</summary>
    private static JsonObject Known(JsonObject state)
    {
        state.Remove("stack services");
        foreach (var (name, service) in state["services"]!.AsObject().ToArray())
            state["services"]![name] = service!["Spec"]!.DeepClone();
        foreach (var (_, network) in state["networks"]!.AsObject())
        {
            network!.AsObject().Remove("Scope");
            network["IPAM"]!.AsObject().Remove("Driver");
            if (network["IPAM"]!["Config"] is not JsonArray pools)
                network.AsObject().Remove("IPAM");
            else
                foreach (var pool in pools)
                    pool!.AsObject().Remove("Gateway");
        }
        return state;
    }
}

internal sealed record DockerCommand(ComposeInput Input, bool IsRefused, string Message, IReadOnlyDictionary<string, string> Environment);
