using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.Tests.Support.Runtime.Docker;

namespace Orchestrator.Tests.Integration.Runtime.Docker;

/// <summary>A fixture with one real engine. Each test gets a runtime that starts and ends without containers.</summary>
[Category("Lab"), Category("Component")]
[NonParallelizable]
public abstract class DockerLab
{
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private int _tasks;

    protected Lab Lab { get; private set; } = null!;

    protected DockerRuntime Engine { get; private set; } = null!;

    [OneTimeSetUp]
    public async Task Up() => Lab = await Lab.UpAsync(1);

    [OneTimeTearDown]
    public async Task Down()
    {
        if (Lab is not null)
            await Lab.DisposeAsync();
    }

    [SetUp]
    public void Connect() => Engine = RuntimeTasks.Runtime(Client());

    [TearDown]
    public async Task Disconnect()
    {
        foreach (var container in await Engine.ListAsync(default))
            await Engine.RemoveAsync(container.ContainerId, default);
        await Engine.DisposeAsync();
    }

    protected EngineClient Client(TimeProvider? time = null) =>
        new(DockerEndpoint.Parse("unix://" + Lab.Socket(1)), time ?? TimeProvider.System);

    protected RuntimeTask Next(string script) => Next(RuntimeTasks.Shell(script));

    protected RuntimeTask Next(ContainerSpec spec) => RuntimeTasks.Task($"task{++_tasks}", spec);

    protected async Task<string> StartAsync(RuntimeTask task)
    {
        var id = await Engine.PrepareAsync(task, default);
        await Engine.StartAsync(id, default);
        return id;
    }

    /// <summary>Inspects the container after each event until it matches.</summary>
    protected async Task<ContainerObservation> WaitForAsync(string id, Func<ContainerObservation, bool> expected)
    {
        using var limit = new CancellationTokenSource(Patience);
        await foreach (var _ in Engine.WatchAsync(limit.Token))
        {
            if (await Engine.InspectAsync(id, limit.Token) is { } seen && expected(seen))
                return seen;
        }
        throw new AssertionException("the watch ended by itself");
    }

    protected static async Task<RuntimeEvent> NextAsync(IAsyncEnumerator<RuntimeEvent> changes)
    {
        Assert.That(await changes.MoveNextAsync().AsTask().WaitAsync(Patience), "the watch ended by itself");
        return changes.Current;
    }

    /// <summary>Waits for an event for this container or, if the ID is null, for all containers.</summary>
    protected static async Task WaitForEventAsync(IAsyncEnumerator<RuntimeEvent> changes, string? id)
    {
        while ((await NextAsync(changes)).ContainerId != id)
        {
        }
    }
}
