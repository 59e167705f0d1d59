using Orchestrator.Control.Backups;

namespace Orchestrator.Manager.Leader.Backups;

internal delegate Task<ResticResult> ResticSender(ResticStreamRequest request, CancellationToken ct);

/// <summary>Adds the secrets to one node's restic requests. After a rotation, it finds the password that still opens
/// the repository. Use one instance per operation.</summary>
/// <param name="ns">the namespace of the secrets</param>
/// <param name="send">sends a request that transfers no data to the node</param>
internal sealed class RepositoryClient(StateSnapshot state, string ns, NodeId node, ResticSender send)
{
    private readonly Dictionary<BackupRepository, string> _workingPasswords = [];

    /// <summary>If an earlier password opens the repository, the current one is added as a key.</summary>
    public bool AddsKey { get; init; }

    /// <summary>Called for each repository that was opened, with whether it was created.</summary>
    public Func<KnownRepository, bool, CancellationToken, Task>? Opened { get; init; }

    /// <exception cref="StorageException">a secret is missing or invalid</exception>
    public Task<ResticResult> RunAsync(
        BackupRepository repository, ResticStreamRequest request, CancellationToken ct) =>
        RunAsync(repository, request, send, ct);

    /// <param name="transfer">sends a request that may have side effects, such as a restore command. It is called at
    /// most once</param>
    /// <exception cref="StorageException">a secret is missing or invalid</exception>
    public async Task<ResticResult> RunAsync(
        BackupRepository repository, ResticStreamRequest request, ResticSender transfer, CancellationToken ct)
    {
        if (request.Operation is ResticOperation.List or ResticOperation.Prepare or ResticOperation.Verify)
            return await OpenAsync(repository, request, ct);
        var passwords = PasswordsOf(repository);
        if (passwords.Length > 1 && request.Operation != ResticOperation.CopyVolume
            && !RepositoryPasswords.IsConfirmed(state, ns, repository, node))
        {
            var probe = await OpenAsync(repository, AsOperation(request, ResticOperation.List), ct);
            if (probe.Error.Length > 0)
                return probe;
            passwords = PasswordsOf(repository);
        }
        return await transfer(WithAccess(request, repository, passwords.FirstOrDefault()), ct);
    }

    private static ResticStreamRequest AsOperation(ResticStreamRequest request, ResticOperation operation) => new()
    {
        Operation = operation, RunId = request.RunId, Host = request.Host, Access = request.Access,
        StallLimit = StepPlan.ListTimeout,
    };

    private string[] PasswordsOf(BackupRepository repository) =>
        _workingPasswords.TryGetValue(repository, out var password)
            ? [password]
            : RepositoryPasswords.Candidates(state, ns, repository);

    private ResticStreamRequest WithAccess(
        ResticStreamRequest request, BackupRepository repository, string? password) =>
        request with { Access = RepositorySecrets.Resolve(state, ns, repository, password) };

    /// <summary>Repeats a request that changes no existing repository, until a password opens it.</summary>
    private async Task<ResticResult> OpenAsync(
        BackupRepository repository, ResticStreamRequest request, CancellationToken ct)
    {
        var result = new ResticResult();
        foreach (var password in PasswordsOf(repository).DefaultIfEmpty()) // without one, WithAccess gives the reason
        {
            request = WithAccess(request, repository, password);
            result = await send(request, ct);
            if (MayHaveLostKey(repository, request, result))
                result = await send(request, ct);
            if (!result.IsWrongPassword)
                break;
        }
        if (result.Error.Length > 0 || _workingPasswords.ContainsKey(repository))
            return result;
        var opened = new KnownRepository
        {
            Location = repository.Location, Namespace = ns, PasswordSecret = repository.PasswordSecret, NodeId = node,
            IsShared = !repository.IsFolder || result.IsOnNetworkStorage, Password = request.Access.Password,
        };
        if (Opened is not null) // before the key is added, which may be interrupted
            await Opened(opened, result.IsNewRepository, ct);
        var current = RepositoryPasswords.Current(state, ns, repository);
        if (AddsKey && current != opened.Password)
        {
            var error = await AddKeyAsync(repository, request, ct);
            opened = error.Length == 0 ? opened with { Password = current! } : opened with { Error = error };
            if (Opened is not null)
                await Opened(opened, false, ct);
        }
        _workingPasswords[repository] = opened.Password;
        return result;
    }

    /// <summary>restic fails if a key that it has listed is removed before it reads it, as in a rotation.</summary>
    private bool MayHaveLostKey(BackupRepository repository, ResticStreamRequest request, ResticResult result) =>
        request.Operation == ResticOperation.List
        && result is { Error.Length: > 0, IsWrongPassword: false, IsRepositoryMissing: false }
        && PasswordsOf(repository).Length > 1 && !RepositoryPasswords.IsConfirmed(state, ns, repository, node);

    /// <param name="opened">the request whose password has opened the repository</param>
    /// <returns>an error; empty on success</returns>
    private async Task<string> AddKeyAsync(
        BackupRepository repository, ResticStreamRequest opened, CancellationToken ct)
    {
        try
        {
            var access = opened.Access with { NewPassword = RepositorySecrets.Resolve(state, ns, repository).Password };
            var result = await send(AsOperation(opened, ResticOperation.AddKey) with { Access = access }, ct);
            return BackupWorker.Sanitize(result.Error);
        }
        catch (StorageException e)
        {
            return e.Message;
        }
    }
}
