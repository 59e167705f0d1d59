using Orchestrator.Control.Upgrades;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Manager.Sessions.Secrets;
using Orchestrator.Manager.Sessions.Volumes;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Sessions;

/// <summary>The leader's side of an agent's session: updates the stored node, and sends it its assignments.</summary>
internal sealed class SessionWatcher(NodeSession session, SessionsContext context)
{
    private const int MaxDescriptionBytes = 256 * 1024;
    private const int MaxTlsBytes = 2048;

    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _hello = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SessionTokens _tokens = new(session.Node, context.Dispatch.ApiHosts);
    private readonly SessionPlugins _plugins = new();
    private readonly SessionVolumes _volumes = new(session.Node);
    private NodeDescription _description = new();
    private SessionFiles _secretsAndConfigs = new([]);
    private AssignmentView _view = AssignmentView.Empty;
    private ulong _lastSequenceNumber;
    private bool _allowedNewFields;

    /// <summary>The inputs with which <see cref="WriteNodeAsync"/> last ran, to skip a repeat.</summary>
    private (Node? Stored, NodeDescription? Description) _lastWrite;
    private bool _lastWriteHadNewFields;

    /// <summary>The settings that were sent last.</summary>
    public SessionSettings Settings { get; private set; } = context.SettingsOf(session.Node);

    public bool HasHello => _hello.Task.IsCompleted;

    private NodeDescription Description => Volatile.Read(ref _description);

    public void OnHello(AgentHello hello)
    {
        if (!HasHello)
            _secretsAndConfigs = new SessionFiles(hello.Files);
        if (hello.Tls is { } tls && RecordSerializer.Serialize(tls).Length > MaxTlsBytes)
            throw new InvalidDataException($"the node's certificate fingerprints have more than {MaxTlsBytes} bytes");
        session.Hello = hello;
        OnDescription(hello.Description);
    }

    /// <exception cref="InvalidDataException">the description is too large to store</exception>
    public void OnDescription(NodeDescription reported)
    {
        if (RecordSerializer.Serialize(reported).Length > MaxDescriptionBytes)
            throw new InvalidDataException($"the node's description has more than {MaxDescriptionBytes} bytes");
        Volatile.Write(ref _description, reported);
        _hello.TrySetResult();
        session.Wake();
    }

    /// <summary>Returns when the node was removed and its last message is queued.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        if (await context.IsRemovedAsync(session.Node, ct))
        {
            await Task.Delay(context.RemovalDelay(), context.Dispatch.Time, ct);
            await SendRemovedAsync(ct);
            return;
        }
        await WaitForHelloAsync(ct);
        await context.Migrated.Task.WaitAsync(ct);
        await using var driverSecrets = new SessionSecrets(session.Node, context.Secrets, session.Wake);
        while (!await context.IsRemovedAsync(session.Node, ct))
        {
            await WriteNodeAsync(ct);
            await SendSettingsAsync(ct);
            await SendStateAsync(context.Table, driverSecrets, ct);
            await using var renewal = _tokens.WakeAtRenewal(context.Dispatch.Time, session.Wake);
            await session.WaitForWakeAsync(ct);
        }
        await SendRemovedAsync(ct);
    }

    /// <summary>Sends routes, secrets, configs and tokens before the tasks that need them. This is a separate method so
    /// that an idle session holds no reference to an old state snapshot.</summary>
    /// <param name="table">routes and the snapshot that they came from, so that tasks and networks agree</param>
    private async Task SendStateAsync(RouteTable table, SessionSecrets driverSecrets, CancellationToken ct)
    {
        var state = table.State;
        // A table in which the node is still down has no routes to its tasks. The next table follows shortly.
        if (state.Node(session.Node) is { IsDown: true })
            return;
        await SendNetworksAsync(table, ct);
        if (Description.Capabilities.HasFlag(AgentCapabilities.TaskFiles))
            foreach (var set in _secretsAndConfigs.Next(state, session.Node))
                await SendAsync(set, ct);
        if (_tokens.Next(state, context.Dispatch.Now) is { } tokens)
            await SendAsync(tokens, ct);
        // Before the assignments, because a container's removal spares only the anonymous volumes that are listed here.
        if (_volumes.Next(state, Description) is { } volumes)
            await SendAsync(volumes, ct);
        await SendAssignmentsAsync(state, ct);
        foreach (var provided in driverSecrets.Next(state))
            await SendAsync(provided, ct);
        if (_plugins.Next(state) is { } plugins)
            await SendAsync(plugins, ct);
        if (session.StatusRequests.TryOpen(context.Dispatch.Now))
            await SendAsync(new StatusRequest(), ct);
    }

    private async Task WaitForHelloAsync(CancellationToken ct)
    {
        try
        {
            await _hello.Task.WaitAsync(HelloTimeout, context.Dispatch.Time, ct);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException(
                $"the agent did not send its hello message within {HelloTimeout.TotalSeconds:0} s");
        }
    }

    // A node with a session and heartbeats is ready, even if it was marked Unknown or Down before.
    private async Task WriteNodeAsync(CancellationToken ct)
    {
        var (stored, description) = (context.State.Node(session.Node), Description);
        // A node's number identifies it in overlay networks. Numbers are allocated one node at a time.
        var needsNumber = stored is { Number: 0 } && description.Networking is not null;
        // Most wake-ups do not concern the stored node. A new log format may let more of it be stored.
        var allowsNewFields = context.State.AllowsNewFields();
        var isUnchanged = ReferenceEquals(stored, _lastWrite.Stored)
            && ReferenceEquals(description, _lastWrite.Description) && allowsNewFields == _lastWriteHadNewFields;
        if (!needsNumber && isUnchanged)
            return;
        // A node that has missed its heartbeats stays Unknown, although its session is open.
        if (stored is { Status.State: NodeState.Unknown } && context.IsOverdue(session.Node))
            return;
        await (needsNumber
            ? context.Nodes.ChangeSerialAsync(session.Node, MarkConnected, ct)
            : context.Nodes.ChangeAsync(session.Node, MarkConnected, ct));
        (_lastWrite, _lastWriteHadNewFields) = ((stored, description), allowsNewFields);

        Node? MarkConnected(Node node)
        {
            // Null means that there is nothing to change, here and in the result.
            var next = NodeChanges.Connected(node, description, AddressOf(node), context.Dispatch.Now, context.State);
            var tls = session.Hello?.Tls;
            var isSame = tls is null || node.Tls is null ? tls == node.Tls : Canonical.Same(tls, node.Tls);
            return isSame ? next : (next ?? node) with { Tls = tls };
        }
    }

    /// <summary>A manager's own agent connects over loopback, so the manager's address is used instead.</summary>
    private string AddressOf(Node node) =>
        System.Net.IPAddress.TryParse(session.Address, out var ip) && System.Net.IPAddress.IsLoopback(ip)
            && System.Net.IPEndPoint.TryParse(node.ManagerAddress, out var manager)
                ? manager.Address.ToString()
                : session.Address;

    private async Task SendSettingsAsync(CancellationToken ct)
    {
        var settings = context.SettingsOf(session.Node);
        if (Canonical.Same(settings, Settings))
            return;
        Settings = settings;
        await SendAsync(settings, ct);
    }

    /// <summary>Task stops wait until nodes have applied the new routes, so if there is nothing to send, this
    /// acknowledges on the node's behalf.</summary>
    private async Task SendNetworksAsync(RouteTable table, CancellationToken ct)
    {
        if (Description.Networking is null || table.State.Node(session.Node) is not { Number: not 0 } self)
            return;
        if (session.Networks.Next(table, self) is { } update)
            await SendAsync(update, ct);
        else
            context.DelayedStops.Acknowledge(session.Node, session.Networks.AppliedVersion);
    }

    private async Task SendAssignmentsAsync(StateSnapshot state, CancellationToken ct)
    {
        // After a complete set, the agent reports its statuses again, with any fields of a new log format.
        if (_allowedNewFields != state.AllowsNewFields())
            (_view, _lastSequenceNumber, _allowedNewFields) = (AssignmentView.Empty, 0, state.AllowsNewFields());
        var delta = AssignmentDiff.Between(_view, state, session.Node, context.DelayedStops.IsDelayed);
        _view = delta.Next;
        if (delta.ToSet(_lastSequenceNumber) is not { } message)
            return;
        await SendAsync(message, ct);
        _lastSequenceNumber = message.Number;
    }

    private async Task SendRemovedAsync(CancellationToken ct)
    {
        await SendAsync(new NodeRemoved(), ct);
        session.Outbound.Writer.Complete();
    }

    private ValueTask SendAsync(ManagerMessage message, CancellationToken ct) =>
        (session.Hello is { } hello ? OutdatedAgents.Adapt(message, hello) : message) is { } adapted
            ? session.Outbound.Writer.WriteAsync(adapted, ct)
            : ValueTask.CompletedTask;
}
