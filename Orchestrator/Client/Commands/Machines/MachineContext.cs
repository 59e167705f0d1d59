using Orchestrator.Client.Contexts;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>The <c>ssh://</c> context that <c>machine add</c> creates for a cluster that had none.</summary>
internal sealed class MachineContext
{
    private const string Grant = "give the account access to the daemon's socket, which amounts to root access";

    private readonly Invocation _cli;
    private readonly Machine _manager;
    private readonly ContextStore _store;
    private readonly string _name;

    /// <exception cref="CliException">the name is not valid, or belongs to another address</exception>
    public MachineContext(Invocation cli, Machine manager, string? name)
    {
        (_cli, _manager, _store) = (cli, manager, ContextStore.Of(cli.Context));
        _name = ContextStore.CheckName(name ?? manager.Facts.Hostname);
        Exists = _store.Contains(_name);
        if (Exists && !_store.Read(_name).Hosts.Contains(manager.Address.ToString(), StringComparer.Ordinal))
            throw new CliException(
                ExitCode.Conflict, $"context {_name} already exists with another address; nothing was changed", null,
                manager.IsMember && name is null
                    ? "Select that context if it belongs to this cluster, or add --no-context."
                    : "Choose another name with --new-cluster NAME, or remove the context.");
    }

    public bool Exists { get; }

    /// <summary>An <c>ssh://</c> address does not use sudo, so the account itself needs the socket.</summary>
    private bool GrantsAccess => _manager.Facts is { Uid: not 0, AccessUid: null };

    public IEnumerable<string> Describe() =>
        new[] { GrantsAccess ? Grant : null, Exists ? null : $"create the context {_name}" }.OfType<string>();

    public async Task CreateAsync(CancellationToken ct)
    {
        var facts = _manager.Facts;
        if (GrantsAccess)
        {
            await _manager.Shell.RunAsync(
                "give the account access to the daemon's socket", ["grant_access", $"{facts.Uid}"], ct);
            _manager.Report("the account now owns the daemon's socket, which amounts to root access");
        }
        else if (facts.Uid != 0 && facts.AccessUid != facts.Uid)
            _manager.Report("warning: another account owns the daemon's socket, so the context may lack access to it");
        if (Exists)
            return;
        using var storeLock = await _store.LockAsync(ct);
        _store.Write(_name, new ClusterContext { Hosts = [_manager.Address.ToString()] });
        if (_store.Current() == ContextStore.Default && !MachineCommands.HasLocalDaemon(_cli))
        {
            _store.Use(_name);
            _manager.Report($"created the context {_name}, which is now the current context");
        }
        else
            _manager.Report($"created the context {_name}; to select it: swarmnet context use {_name}");
    }
}
