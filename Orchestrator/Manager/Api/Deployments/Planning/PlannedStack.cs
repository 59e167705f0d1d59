using Orchestrator.Control.Upgrades;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>The writes of one attempt to deploy a desired stack, and the report on them.</summary>
internal sealed class PlannedStack : IStackWrites
{
    private readonly ApiContext _api;
    private readonly ManagerContext _manager;
    private readonly List<PlannedWrite> _writes = [];
    private readonly List<(StackChanges Changes, HashSet<int> Indexes)> _namespaces;
    private readonly RequestBatch _batch;
    private readonly CancellationToken _ct;

    /// <param name="onlyCompares">for the preview of a caller who may not write services</param>
    public PlannedStack(
        ApiContext api, ManagerContext manager, List<StackChanges> all, bool onlyCompares, CancellationToken ct)
    {
        (_api, _manager, _ct) = (api, manager, ct);
        _namespaces = all.ConvertAll(changes => (changes, new StackWrites(changes, _writes).Indexes));
        if (onlyCompares)
        {
            all[0].Warnings.Add("your roles do not allow this deployment, so it was only partly validated.");
            _writes.ForEach(ReplaceWithComparison);
        }
        _writes.ForEach(write => write.Optional = write.Tolerates is not null);
        var document = all[0].Document;
        var deployment = new DeploymentDto
        {
            Stack = all[0].Stack,
            Requests = _writes,
            Placement = document.Placement,
            ShowValues = document.ShowValues,
            ListsUnappliedKeys = true,
            BuiltImages = [.. all.SelectMany(ns => ns.BuiltImages.Keys).Order(StringComparer.Ordinal)],
            UploadServices = [.. all.SelectMany(ns => ns.Services.Where(ns.GetsUploads)).Select(one => one.Name)],
            Commit = document.Commit,
            ClientLogin = document.ClientLogin,
        };
        // A service can be compared only if the objects that it uses exist. The caller learns nothing from their
        // creation.
        _batch = new(api, manager, deployment, ct, request => request is PlannedWrite { IsAuthorized: true }
            || (onlyCompares
                && request.Action is "create namespace" or "create network" or "create secret" or "create config")
            ? Caller.Local
            : manager.Caller);
    }

    public IReadOnlyList<DeploymentWrite> Writes => _batch.Writes;

    public StackRevision Revision => _batch.Revision;

    public IEnumerable<string> StackNamespaces => _batch.StackNamespaces;

    public StackSource? SourceIn(string ns) =>
        _namespaces.Find(one => one.Changes.Manager.Namespace == ns).Changes is { Desired.Source: { } source } changes
        && changes.State.AllowsNewFields()
            ? new()
            {
                Files = [.. source.Files], Text = source.Text, Redacted = source.Redacted,
                Only = changes.Document.Only is null ? [] : [.. changes.Services.Select(service => service.Name)],
                Variables = new UnsetVariables(changes).ToStore(),
            }
            : null;

    public ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections) =>
        _batch.AwaitedServices(rejections);

    public async Task CheckAsync(DeploymentOutcome outcome)
    {
        var errors = outcome.Rejections.Where(pair => _writes[pair.Key].Tolerates?.Invoke(pair.Value) != true).ToList();
        if (errors.Count > 0 || outcome.Order is null)
        {
            _batch.AuditDenials(outcome with { Order = null });
            throw Refusal(errors.Count > 0 ? errors : [.. outcome.Rejections]);
        }
        foreach (var (changes, _) in _namespaces.Where(ns => ns.Changes.Document.Semantics != DesiredStackDto.Swarm))
            await ExternalVolumes.RequireAsync(_api, changes, outcome.After.In(changes.Manager.Namespace), _ct);
        foreach (var (changes, _) in _namespaces)
            await VolumeOptionChanges.RefuseAsync(_api, changes, outcome.After.In(changes.Manager.Namespace), _ct);
    }

    public async Task<StackPlanDto> ReportAsync(DeploymentOutcome outcome)
    {
        await _batch.CompleteAsync(outcome);
        var results = _batch.ResultsOf(outcome);
        return new() { Id = outcome.PlanId, Namespaces = _namespaces.ConvertAll(ns => Report(ns.Changes, ns.Indexes)) };

        NamespacePlanDto Report(StackChanges changes, HashSet<int> indexes)
        {
            var (ns, commit) = (changes.Manager.Namespace, outcome.Commit);
            var verdicts = outcome.OneShots.Where(verdict => verdict.Service.Namespace == ns).ToList();
            var report = new PlanReport(changes, outcome.After, OneShotMapper.ToDtos(verdicts) ?? []);
            foreach (var index in outcome.Order!.Where(indexes.Contains))
                report.Add(_writes[index], results[index]);
            changes.Warnings.AddRange(commit?.Warnings.GetValueOrDefault(ns) ?? []);
            var revision = commit?.Revisions.GetValueOrDefault(ns);
            return report.ToDto() with { Revision = revision > 0 ? revision : null };
        }
    }

    /// <summary>The other writes are denied, and so a conflict may be due to one of them.</summary>
    private static void ReplaceWithComparison(PlannedWrite write)
    {
        write.Tolerates = error => write.Service is null || error.Status == StatusCodes.Status409Conflict;
        if (write.Service is { } service)
            write.Action =
                service.Stored is null ? DeploymentRoutes.PlaceService : DeploymentRoutes.CompareService;
    }

    private ApiException Refusal(List<KeyValuePair<int, ApiException>> errors)
    {
        var causes = errors.ConvertAll(pair =>
        {
            var (write, error) = (_writes[pair.Key], pair.Value);
            var (status, fix) = write.Explain?.Invoke(error) ?? (error.Status, null);
            var ns = write.Namespace ?? _manager.Caller.Namespace;
            return (Status: status,
                Dto: new ErrorCauseDto { Namespace = ns, Message = $"{write.Subject}: {error.Message}", Fix = fix });
        });
        var (first, message) =
            (errors[0].Value, $"{_namespaces[0].Changes.CountErrors(errors.Count)}, so nothing was sent");
        return new(causes[0].Status, message, causes[0].Status == first.Status ? first.Code : null)
        {
            Causes = causes.ConvertAll(cause => cause.Dto),
        };
    }
}
