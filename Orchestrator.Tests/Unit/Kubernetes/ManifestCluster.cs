using System.Text;
using Orchestrator.Control.Store;
using Orchestrator.Tests.Support.CommandLine;

namespace Orchestrator.Tests.Unit.Kubernetes;

/// <summary>A manager without agents, and a folder of manifests in which command lines are run.</summary>
internal sealed class ManifestCluster(ApiHost host) : IAsyncDisposable
{
    private const string Folder = "/work-folder";

    public ApiHost Host => host;

    public StateSnapshot State => host.State;

    public Dictionary<string, string> Files { get; } = [];

    public Encoding Encoding { get; set; } = new UTF8Encoding(false);

    public static async Task<ManifestCluster> StartAsync() => new(await ApiHost.StartManagerAsync());

    public static string Deployment(string name, string image = "registry.test/app:1", string spec = "replicas: 2", string container = "", string pod = "") => $$"""
        ---
        apiVersion: apps/v1
        kind: Deployment
        metadata: { name: {{name}}, labels: { app: {{name}} } }
        spec:
          {{spec}}
          selector: { matchLabels: { app: {{name}} } }
          template:
            metadata: { labels: { app: {{name}} } }
            spec:
              {{pod}}
              containers:
                - name: app
                  image: {{image}}
                  {{container}}

        """;

    public static string Object(string kind, string name, string body = "", string version = "v1") =>
        $"---\napiVersion: {version}\nkind: {kind}\nmetadata: {{ name: {name} }}\n{body}\n";

    public static string ServiceFor(string app, string port = "port: 80", string type = "ClusterIP") =>
        Object("Service", app, $"spec: {{ type: {type}, selector: {{ app: {app} }}, ports: [{{ {port} }}] }}");

    public static string Secret(string name, string keys) => Object("Secret", name, $"stringData: {{ {keys} }}");

    public static string InNamespace(string space, string objects) =>
        objects.Replace("\nmetadata: { ", $"\nmetadata: {{ namespace: {space}, ", StringComparison.Ordinal);

    public Task CompleteUpdateAsync(string name) => Host.ApplyAsync(
        Change.Update(Service(name) with { UpdateStatus = Service(name).UpdateStatus! with { State = UpdateState.Completed } }));

    public Service Service(string name, string space = "default") =>
        State.In(Namespaces.ToStored(space)).ServiceNamed(name) ?? throw new AssertionException($"there is no service {name}");

    public string[] ServiceNames() => [.. State.All(StoredKinds.ServiceNames).Values.Select(name => name.Spec.Name).Order(StringComparer.Ordinal)];

    public string[] Secrets() => [.. State.Secrets.Values.Where(one => !one.IsReplaced).Select(one => one.Name).Order(StringComparer.Ordinal)];

    public Task<CliOutcome> RunAsync(string line, string input = "") => CliRun.RunAsync(
        context => context with
        {
            Folder = Folder,
            ReadFile = path => Files.TryGetValue(Path.GetRelativePath(Folder, path), out var text) ? Encode(text) : throw new FileNotFoundException(path),
            ListFolder = List,
            OpenInput = () => new MemoryStream(Encode(input)),
        },
        ["-H", host.Address.Replace("http:", "tcp:", StringComparison.Ordinal), .. ShellWords.Split(line)]);

    /// <returns>standard output</returns>
    public async Task<string> OkAsync(string line, string input = "")
    {
        var outcome = await RunAsync(line, input);
        Assert.That(outcome.ExitCode, Is.Zero, $"{line}\n{outcome.Error}");
        return outcome.Out;
    }

    public Task<string> ApplyAsync(string objects) => OkAsync("apply -f -", objects);

    /// <summary>Asserts that the command fails and changes nothing.</summary>
    /// <returns>standard error</returns>
    public async Task<string> RefusedAsync(int exitCode, string line, string input = "")
    {
        var before = State.Index;
        var outcome = await RunAsync(line, input);
        Assert.That((outcome.ExitCode, State.Index), Is.EqualTo((exitCode, before)), $"{line}\n{outcome.Out}{outcome.Error}");
        return outcome.Error;
    }

    public ValueTask DisposeAsync() => host.DisposeAsync();

    private byte[] Encode(string text) => [.. Encoding.GetPreamble(), .. Encoding.GetBytes(text)];

    private string[]? List(string path)
    {
        var prefix = Path.GetRelativePath(Folder, path).TrimEnd('/') + "/";
        string[] names = [.. Files.Keys.Where(file => file.StartsWith(prefix, StringComparison.Ordinal)).Select(file => file[prefix.Length..].Split('/')[0]).Distinct()];
        return names.Length > 0 ? names : null;
    }
}
