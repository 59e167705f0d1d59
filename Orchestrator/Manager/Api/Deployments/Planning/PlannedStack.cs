using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Stacks;
using static Orchestrator.Manager.Api.Deployments.ObjectWrite;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>The writes of one attempt to deploy a desired stack, and the report on them.</summary>
internal sealed class PlannedStack : IStackWrites
{
    private readonly ApiContext _api;
    private readonly ManagerContext _manager;
    private readonly List<PlannedWrite> _writes = [];
    private readonly List<(StackChanges Changes, HashSet<int> Indexes)> _namespaces;
    private readonly CancellationToken _ct;

    /// <param name="onlyCompares">for the preview of a caller who may not write services</param>
    public PlannedStack(
        ApiContext api, ManagerContext manager, List<StackChanges> all, bool onlyCompares, CancellationToken ct)
    {
        (_api, _manager, _ct) = (api, manager, ct);
        _namespaces = all.ConvertAll(changes => (changes, new StackWrites(api, changes, _writes).Indexes));
        if (onlyCompares)
        {
            all[0].Warnings.Add("your roles do not allow this deployment, so it was only partly validated.");
            _writes = _writes.ConvertAll(AsComparison);
        }
        var document = all[0].Document;
        Revision = new StackRevision
        {
            Stack = all[0].Stack,
            BuiltImages = [.. all.SelectMany(ns => ns.BuiltImages.Keys).Order(StringComparer.Ordinal)],
            CheckedServices = [.. _writes.Where(write => write.WritesService).Select(write => write.Name)],
            Deployment = new()
            {
                UploadServices = [.. all.SelectMany(ns => ns.Services.Where(ns.GetsUploads)).Select(one => one.Name)],
            },
        }.WithOrigin(manager, document.ClientLogin, RevisionOrigin.FromDto(document.Commit));
    }

    public IReadOnlyList<DeploymentWrite> Writes => _writes;

    public StackRevision Revision { get; }

    public IEnumerable<string> StackNamespaces => _writes
        .Where(write => write is { Denial: null, Operation: not NamespaceWrite })
        .Select(write => write.Namespace).Distinct();

    public StackSource? SourceIn(string ns) =>
        _namespaces.Find(one => one.Changes.Manager.Namespace == ns).Changes is { Desired.Source: { } source } changes
            ? new()
            {
                Files = [.. source.Files], Text = source.Text, Redacted = source.Redacted,
                Only = changes.Document.Only is null ? [] : [.. changes.Services.Select(service => service.Name)],
                Variables = new UnsetVariables(changes).ToStore(),
            }
            : null;

    public ILookup<string, string> AwaitedServices(IReadOnlyDictionary<int, ApiException> rejections) => _writes
        .Where((write, index) => write.WritesService && !rejections.ContainsKey(index))
        .ToLookup(write => write.Namespace, write => write.Name);

    public async Task CheckAsync(DeploymentOutcome outcome)
    {
        var errors = outcome.Rejections.Where(pair => _writes[pair.Key].Tolerates?.Invoke(pair.Value) != true).ToList();
        if (errors.Count > 0 || outcome.Order is null)
        {
            if (AuditDenials(outcome) is [_, ..] denied)
                _manager.Audit?.Deny(string.Join(", ", denied.Select(write => write.Name)));
            throw Refusal(errors.Count > 0 ? errors : [.. outcome.Rejections]);
        }
        foreach (var (changes, _) in _namespaces.Where(ns => ns.Changes.Document.Semantics != DesiredStackDto.Swarm))
            await ExternalVolumes.RequireAsync(_api, changes, outcome.After.In(changes.Manager.Namespace), _ct);
        foreach (var (changes, _) in _namespaces)
            await VolumeOptionChanges.RefuseAsync(_api, changes, outcome.After.In(changes.Manager.Namespace), _ct);
    }

    public async Task<StackPlanDto> ReportAsync(DeploymentOutcome outcome)
    {
        Dictionary<int, WriteResult> results = [];
        foreach (var index in outcome.Order!)
            results[index] = await CompleteAsync(index, outcome);
        if (outcome.Commit is not null)
            AuditDenials(outcome);
        return new() { Id = outcome.PlanId, Namespaces = _namespaces.ConvertAll(ns => Report(ns.Changes, ns.Indexes)) };

        NamespacePlanDto Report(StackChanges changes, HashSet<int> indexes)
        {
            var (ns, commit) = (changes.Manager.Namespace, outcome.Commit);
            var verdicts = outcome.OneShots.Where(verdict => verdict.Service.Namespace == ns).ToList();
            var report = new PlanReport(changes, outcome, OneShotMapper.ToDtos(verdicts) ?? []);
            foreach (var index in outcome.Order!.Where(indexes.Contains))
                report.Add(index, _writes[index], results[index]);
            changes.Warnings.AddRange(commit?.Warnings.GetValueOrDefault(ns) ?? []);
            var revision = commit?.Revisions.GetValueOrDefault(ns);
            return report.ToDto() with { Revision = revision > 0 ? revision : null };
        }
    }

    /// <summary>The other writes are denied, and so a conflict may be due to one of them.</summary>
    private static PlannedWrite AsComparison(PlannedWrite write) => write with
    {
        Tolerates = error => write.Service is null || error.Status == StatusCodes.Status409Conflict,
        Operation = write.Operation switch
        {
            CreateService create => new PlaceService(create.Spec),
            UpdateService { IsDeployment: true } update =>
                new CompareService(update.Spec) { ShowsValues = update.ShowsValues },
            _ => write.Operation,
        },
        // A service can be compared only if the objects that it uses exist. The caller learns nothing from their
        // creation.
        Caller = write.Operation is CreateNamespace or SetNetwork or CreateFile
            ? Caller.Local.In(write.Caller.Namespace)
            : write.Caller,
    };

    /// <summary>After a commit, adds the write to the audit log, and checks a new backup policy.</summary>
    private async Task<WriteResult> CompleteAsync(int index, DeploymentOutcome outcome)
    {
        var (write, isRejected) = (_writes[index], outcome.Rejections.ContainsKey(index));
        var result = isRejected ? new() : write.Result;
        // A rejected write has no effect, unless it removes an object that the rollout will release.
        if (outcome.Commit is not { } commit || result.IsSkipped || (isRejected && !commit.Deferred.Contains(index)))
            return result;
        _manager.Audit?.Parts.Add(write.ToAuditPart(StatusCodes.Status200OK));
        var scoped = _manager with { Caller = write.Caller };
        var state = scoped.State;
        return write.Operation is SetBackupPolicy && state.BackupPolicyNamed(write.Namespace, write.Name) is { } policy
            ? result with { Warnings = [.. await BackupDiagnosis.WarningsAsync(scoped, state, policy, _ct)] }
            : result;
    }

    /// <returns>the denied writes</returns>
    private List<PlannedWrite> AuditDenials(DeploymentOutcome outcome)
    {
        var denied = outcome.Rejections.Where(pair => pair.Value.Status == StatusCodes.Status403Forbidden)
            .Select(pair => _writes[pair.Key]).ToList();
        _manager.Audit?.Parts.AddRange(denied.Select(write => write.ToAuditPart(StatusCodes.Status403Forbidden)));
        return denied;
    }

    private ApiException Refusal(List<KeyValuePair<int, ApiException>> errors)
    {
        var causes = errors.ConvertAll(pair =>
        {
            var (write, error) = (_writes[pair.Key], pair.Value);
            var (status, fix) = write.Explain?.Invoke(error) ?? (error.Status, null);
            var ns = write.Caller.Namespace;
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
