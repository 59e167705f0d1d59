using Orchestrator.Client.Commands.Access;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>
/// Validates the requests of all namespaces together, and then sends them. They follow from the files and the stored
/// state alone, so the same command completes an interrupted deployment.
/// </summary>
internal sealed class StackDeployment
{
    private readonly IReadOnlyList<NamespaceStep> _spaces;
    private readonly TextWriter _log;
    private readonly List<StackRequests> _parts;
    private readonly Dictionary<StackRequest, NamespaceStep> _spaceOf = [];
    private readonly HashSet<NamespaceStep> _begun = [];
    private readonly HashSet<NamespaceStep> _unchanged = [];
    private readonly List<StackRequest> _late = [];
    private IReadOnlyList<StackRequest> _requests;
    private bool _isOrdered;
    private NamespaceStep? _current;

    /// <param name="log">gets a line for each request</param>
    /// <param name="last">further requests of <see cref="DeploymentPhases.Finish"/></param>
    public StackDeployment(IReadOnlyList<NamespaceStep> spaces, TextWriter log, params IEnumerable<StackRequest> last)
    {
        (_spaces, _log) = (spaces, log);
        _parts = [.. spaces.Select(space => new StackRequests(space, log))];
        foreach (var (space, part) in spaces.Zip(_parts))
            foreach (var request in part.All)
                _spaceOf[request] = space;
        _requests =
        [
            .. _parts.Select(part => part.Namespace).OfType<StackRequest>(), .. _parts.SelectMany(part => part.All),
            .. last,
        ];
    }

    /// <summary>Changes nothing in the cluster, and completes <see cref="NamespaceStep.Steps"/>.</summary>
    /// <param name="isPreview">nothing will be sent</param>
    /// <exception cref="CliException">the managers refuse the deployment</exception>
    public async Task ValidateAsync(bool isPreview, CancellationToken ct)
    {
        if (_spaces.Count > 0 && await OrderAsync(isPreview, ct) is { } order)
        {
            _requests = order;
            _isOrdered = true;
            _parts.ForEach(part => part.ApplyResults());
            return;
        }
        foreach (var space in _spaces)
            space.Steps = await LegacyDeployment.PreviewAsync(space, ct);
    }

    /// <param name="deferred">namespaces whose secrets and configs <see cref="RemoveFilesAsync"/> prunes</param>
    public async Task SendAsync(IReadOnlyList<NamespaceStep> deferred, CancellationToken ct)
    {
        var requests = _requests.Except(deferred.SelectMany(FileRemovalsOf)).Except(_late).ToList();
        if (_isOrdered)
            foreach (var request in requests)
                await SendAsync(request, ct);
        else
            await LegacyDeployment.SendAsync(requests, request => SendAsync(request, ct));
        if (_late.Count == 0)
            await FinishAsync(ct);
    }

    /// <summary>Leaves the <see cref="LateRemovals"/> of a Compose stack to <see cref="RemoveLateAsync"/>.</summary>
    public void DeferRemovals(NamespaceStep space)
    {
        var services = space.Steps.Services;
        if (!_isOrdered || !services.Any(step => step.IsSent || step.Before?.UpdateStatus?.State == "updating"))
            return;
        var names = LateRemovals.Choose(
            space.Steps.Removed, services.Select(step => step.Before).OfType<ServiceDto>(),
            [.. services.Select(step => step.Wanted)]);
        // A removal that precedes a change releases something for it.
        _late.AddRange(_requests.Reverse().TakeWhile(request => request.Phase == DeploymentPhases.Prune)
            .Where(request => names.Contains(request.Name)).Reverse());
        LateRemovals.Announce(space.Run, _late.Select(request => request.Name));
    }

    public async Task RemoveLateAsync(CancellationToken ct)
    {
        foreach (var request in _late)
            await SendAsync(request, ct);
        if (_late.Count > 0)
            await FinishAsync(ct);
    }

    public async Task RemoveFilesAsync(NamespaceStep space, CancellationToken ct)
    {
        foreach (var request in FileRemovalsOf(space))
            await request.SendAsync(ct);
    }

    private async Task FinishAsync(CancellationToken ct)
    {
        foreach (var space in _spaces)
            await StackRecording.FinishAsync(space.Run, space.Plan.Name, ct);
    }

    private IEnumerable<StackRequest> FileRemovalsOf(NamespaceStep space) => _requests
        .Where(request => request.Phase == DeploymentPhases.Finish && _spaceOf.GetValueOrDefault(request) == space);

    private async Task<IReadOnlyList<StackRequest>?> OrderAsync(bool isPreview, CancellationToken ct)
    {
        // A request that selects no namespace gets that of the validation.
        var run = (_spaces.FirstOrDefault(space => space.Existing.Address.Namespace is null) ?? _spaces[0]).Existing;
        var source = _spaces[0].Plan.IsFromManifests ? "the manifests" : "the Compose files";
        try
        {
            return await RequestPlan.ValidateAsync(run, _requests, source, isPreview, ct);
        }
        catch (CliException e) when (isPreview && e.Code == ErrorCodes.Forbidden)
        {
            // A role that may plan but not write exists only to show differences, as in the review of a change.
            foreach (var verb in (string[])["create", "update"])
                if ((await run.Api.GetIdentityAsync(null, verb, "service", ct)).Allowed != false)
                    throw;
            run.Error.WriteLine("Warning: your roles do not allow this deployment, so it was only partly validated.");
            return null;
        }
    }

    /// <summary>Remembers an unchanged namespace, because the check visits all of its objects.</summary>
    private bool HasChanges(NamespaceStep space)
    {
        if (!_unchanged.Contains(space) && !space.Steps.IsEmpty)
            return true;
        _unchanged.Add(space);
        return false;
    }

    private async Task SendAsync(StackRequest request, CancellationToken ct)
    {
        if (_spaceOf.TryGetValue(request, out var space) && space != _current && HasChanges(space))
        {
            _current = space;
            if (_spaces.Count > 1)
                _log.WriteLine($"Namespace {space.Name}:");
            if (_begun.Add(space))
                await StackRecording.BeginAsync(
                    space.Run, space.Plan.Name, _spaces.Except([space]).Select(other => other.Name), ct);
        }
        await request.SendAsync(ct);
    }
}
