using Orchestrator.Client.Contexts;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>The <c>ssh://</c> context that <c>machine add</c> creates for a cluster that had none.</summary>
internal sealed class MachineContext
{
    private readonly Invocation _cli;
    private readonly Machine _manager;
    private readonly ContextStore _store;

    /// <exception cref="CliException">the name is not valid, or belongs to another address</exception>
    public MachineContext(Invocation cli, Machine manager, string? name)
    {
        (_cli, _manager, _store) = (cli, manager, ContextStore.Of(cli.Context));
        Name = ContextStore.CheckName(name ?? manager.Facts.Hostname);
        Exists = _store.Contains(Name);
        if (Exists && !_store.Read(Name).Hosts.Contains(manager.Address.ToString(), StringComparer.Ordinal))
            throw new CliException(
                ExitCode.Conflict, $"context {Name} already exists with another address; nothing was changed", null,
                manager.IsMember && name is null
                    ? "Select that context if it belongs to this cluster, or add --no-context."
                    : "Choose another name with --new-cluster NAME, or remove the context.");
    }

    public bool Exists { get; }

    public string Name { get; }

    public IEnumerable<string> Describe() => Exists ? [] : [$"create the context {Name}"];

    public async Task CreateAsync(CancellationToken ct)
    {
        if (Exists)
            return;
        using var storeLock = await _store.LockAsync(ct);
        _store.Write(Name, new ClusterContext { Hosts = [_manager.Address.ToString()] });
        if (_store.Current() == ContextStore.Default && !MachineCommands.HasLocalDaemon(_cli))
        {
            _store.Use(Name);
            _manager.Report($"created the context {Name}, which is now the current context");
        }
        else
            _manager.Report($"created the context {Name}; to select it: swarmnet context use {Name}");
    }
}
