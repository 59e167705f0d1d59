using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Control.Store;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>A <see cref="VolumeCluster"/> behind the real API and CLI. The manager is node a.</summary>
internal sealed class CommandCluster(ApiHost host, VolumeCluster cluster) : IProposer, IAsyncDisposable
{
    public VolumeCluster Cluster => cluster;

    public ApiHost Host => host;

    /// <summary>The client's host name.</summary>
    public string Hostname { get; set; } = "b";

    public string Folder { get; set; } = "/srv/shop";

    public bool IsFolderShared { get; set; }

    /// <summary>Tasks start and stop after each command.</summary>
    public bool RunsTasks { get; set; } = true;

    /// <summary>Called after each write of the API.</summary>
    public Action AfterWrite { get; set; } = () => { };

    /// <summary>Changes the client's environment.</summary>
    public Func<CliContext, CliContext> ChangeClient { get; set; } = context => context;

    /// <summary>False if <see cref="ChangeClient"/> sets a fixed address.</summary>
    public bool NamesHost { get; set; } = true;

    public static Task<CommandCluster> StartAsync() => StartAsync(new VolumeCluster());

    public static async Task<CommandCluster> StartAsync(VolumeCluster cluster)
    {
        var host = await ApiHost.StartManagerAsync();
        var commands = new CommandCluster(host, cluster);
        cluster.Plane.Propose(new Transaction { Format = Transaction.CurrentFormat });
        var abilities = Enum.GetValues<AgentCapabilities>().Aggregate((all, one) => all | one);
        foreach (var (index, name) in commands.Cluster.State.Nodes.Keys.Index())
            commands.Cluster.Plane.ChangeNode(name, node => node with
            {
                Number = index + 1, Description = node.Description with { Capabilities = abilities, Networking = new() },
            });
        host.Node.Status = host.Node.Status with { NodeId = new NodeId("a") };
        host.Context.Manager = host.Context.Manager! with
        {
            Time = new PlaneClock(commands.Cluster.Plane), Store = commands.Cluster.Plane.Store, Proposer = commands,
        };
        return commands;
    }

    /// <param name="services">as <c>db: volumes: [./data:/data]</c></param>
    /// <returns>the warnings</returns>
    public Task<string> DeployAsync(params string[] services) => SucceedAsync(
        "stack deploy -d --resolve-image never shop",
        "volumes: {data: {}}\nservices:\n" + string.Concat(services.Select(service => service.Split(':', 2)).Select(parts =>
            $"  {parts[0]}: {{image: app, {(parts[1].Contains("network_mode", StringComparison.Ordinal) ? "" : "network_mode: host,")}{parts[1]}}}\n")));

    /// <returns>the warnings</returns>
    public async Task<string> SucceedAsync(string line, string compose = "")
    {
        var outcome = await RunAsync(line, compose);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Error;
    }

    public async Task<CliOutcome> RunAsync(string line, string compose = "")
    {
        string[] address = NamesHost ? ["-H", host.Address.Replace("http:", "tcp:", StringComparison.Ordinal)] : [];
        var outcome = await CliRun.RunAsync(
            context => ChangeClient(context with
            {
                Folder = Folder,
                SshDestination = () => $"ann@{Hostname}",
                IsOnSharedFileSystem = _ => IsFolderShared,
                ListFolder = _ => null,
                ReadFile = path => path == $"{Folder}/compose.yaml" ? Encoding.UTF8.GetBytes(compose) : throw new FileNotFoundException(path),
            }),
            [.. address, .. ShellWords.Split(line)]);
        if (RunsTasks)
            cluster.Run();
        return outcome;
    }

    /// <summary>Until this is called, no node responds to a search for a host path.</summary>
    public void ReportPaths(Func<NodeId, PathReport> reportOf) => host.Context.Manager = host.Context.Manager! with
    {
        Streams = new ScriptedNodes((node, _, stream) => ScriptedNodes.SendAsync(stream, reportOf(node))),
    };

    public ServiceId IdOf(string name) => cluster.State.Services.Values.Single(one => one.Spec.Name == $"shop_{name}").Id;

    public string NodesOf(params string[] names) => string.Concat(names.Select(name => cluster.NodesOf(IdOf(name))));

    public ValueTask<Applied> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken ct)
    {
        var transaction = RecordSerializer.Deserialize<Transaction>(command);
        var applied = cluster.Plane.Propose(transaction);
        AfterWrite();
        return new(applied);
    }

    public ValueTask ReadBarrierAsync(CancellationToken ct) => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => host.DisposeAsync();

    private sealed class PlaneClock(ControlPlane plane) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => plane.Now;
    }
}
