using Orchestrator.Client.Transport;
using Orchestrator.Control;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Store;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Problems;
using Orchestrator.Tests.Support.CommandLine;
using Orchestrator.Tests.Unit.Access;
using Orchestrator.Tests.Unit.Backups;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Deployments;

/// <summary>The stack shop behind the real API and CLI, with backups. The tasks of shop_migrate complete at once.</summary>
internal sealed class OneShotRig(BackupRig backups, CommandCluster commands) : IAsyncDisposable
{
    private readonly Dictionary<TaskId, string> _runs = [];

    public BackupRig Backups => backups;

    public ControlPlane Plane => backups.Cluster.Plane;

    public StateSnapshot State => Plane.State.In("");

    public Service Migration => State.ServiceNamed("shop_migrate")!;

    /// <summary>The migration's versions whose tasks fail.</summary>
    public HashSet<string> Failing { get; } = [];

    /// <summary>The migration's versions whose tasks keep running.</summary>
    public HashSet<string> Slow { get; } = [];

    /// <summary>The migration's versions whose tasks do not become healthy.</summary>
    public HashSet<string> Starting { get; } = [];

    /// <summary>The version of each started task of the migration, in order.</summary>
    public string Runs => string.Join(' ', _runs.Values);

    public string Site => string.Join(' ', Plane.Running(commands.IdOf("web")).Select(VersionOf));

    public string Outcomes => string.Join(' ', new StackRevisions(State, "shop").All.Where(one => !one.IsExternal).Select(one => one.Deployment!.State));

    public IEnumerable<string> Problems =>
        new ServiceProblems(Plane.State, Plane.Now).All().Concat(RolloutProblems.Of(Plane.State, Plane.Now))
            .Concat(MigrationProblems.Of(Plane.State)).Select(problem => problem.Id);

    public static async Task<OneShotRig> StartAsync()
    {
        var backups = new BackupRig("other");
        var commands = await CommandCluster.StartAsync(backups.Cluster);
        commands.RunsTasks = false;
        return new(backups, commands);
    }

    /// <summary>Runs the command, and then the cluster.</summary>
    public async Task<CliOutcome> RunAsync(string line, string file = "")
    {
        var outcome = await commands.RunAsync(line, file);
        Run();
        return outcome;
    }

    /// <returns>both outputs</returns>
    public async Task<string> SucceedAsync(string line, string file = "")
    {
        var outcome = await RunAsync(line, file);
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        return outcome.Out + outcome.Error;
    }

    /// <summary>Later commands run as a viewer with one further permission.</summary>
    public async Task SignInAsync(string rule)
    {
        await commands.Host.CreateRoleAsync("narrow", rule);
        var user = await commands.Host.CreateUserAsync("ann", "viewer", "narrow");
        var address = ApiAddress.Parse(commands.Host.TcpAddress()) with { Decorate = inner => new TokenHandler(inner, user.Token) };
        (commands.NamesHost, commands.ChangeClient) = (false, context => context with { FixedAddress = address });
    }

    public Task<string> DeployAsync(string file) => SucceedAsync("stack deploy -d --prune --resolve-image never shop", file);

    /// <summary>As version 0.5 did: the migration keeps its newer spec.</summary>
    public async Task RollBackOnlySiteAsync(ulong revision)
    {
        var outcome = await commands.RunAsync("service rollback -d shop_web", "");
        Assert.That(outcome.ExitCode, Is.Zero, outcome.Error);
        var history = new StackRevisions(State, "shop");
        Plane.Apply(Change.Create(history.Snapshot(new()
        {
            Stack = "shop", Number = StackRevisions.NumberAfter(history.All), Meta = ObjectMeta.New(Plane.Now),
            RollbackTo = revision, Deployment = new() { StartedAt = Plane.Now, Services = ["shop_web"] },
        })));
        Run();
    }

    /// <summary>A deploy webhook of the service.</summary>
    public async Task<Contracts.ServiceHookAnswerDto> CallWebhookAsync(string service, string tag)
    {
        var webhook = new DeployWebhook { Id = new("hook"), ServiceId = commands.IdOf(service) };
        var response = await new ImageUpdate(commands.Host.Context.Manager!, commands.Host.Context.Registries)
            .RunAsync(webhook, tag, "", CancellationToken.None);
        Run();
        return response;
    }

    public void Run()
    {
        for (var step = 0; step < 15; step++)
        {
            Plane.Settle();
            foreach (var task in Plane.State.Tasks.Values.Where(task => task.Status.State.HoldsResources()))
                if (NextStateOf(task) is { } next && next != task.Status.State)
                    backups.Cluster.Report(task, next);
            foreach (var part in new DeploymentController().Decide(new ReconcileContext(Plane.State, Plane.Now, Plane.Ids), "/shop").Parts)
                Plane.Apply([.. part.Changes]);
            Plane.Advance(TimeSpan.FromSeconds(2));
        }
    }

    public ValueTask DisposeAsync() => commands.DisposeAsync();

    private TaskState? NextStateOf(ServiceTask task)
    {
        if (task.Desired > TaskState.Complete)
            return TaskState.Shutdown;
        if (task.Desired == TaskState.Ready || State.SpecOf(task).Name != "shop_migrate")
            return task.Desired;
        if (Starting.Contains(VersionOf(task)))
            return TaskState.Starting;
        if (_runs.TryAdd(task.Id, VersionOf(task)) || Slow.Contains(VersionOf(task)))
            return TaskState.Running;
        return Failing.Contains(VersionOf(task)) ? TaskState.Failed : TaskState.Complete;
    }

    /// <summary>The last digit of the image's tag or digest.</summary>
    private string VersionOf(ServiceTask task) => State.SpecOf(task).Template.Container.Image[^1..];

    private sealed class TokenHandler(HttpMessageHandler inner, string token) : DelegatingHandler(inner)
    {
        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Add(ApiAuthenticator.TokenHeader, token);
            return base.Send(request, cancellationToken);
        }
    }
}
