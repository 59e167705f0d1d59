using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Secrets;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>The differences between the desired objects of one namespace and a snapshot, and the messages about them.
/// The lists include the objects that do not change. Reading a kind of object needs the permission to list it.
/// </summary>
internal sealed class StackChanges
{
    /// <param name="dryRun">before any write is staged</param>
    public StackChanges(ManagerContext dryRun, string stack, DesiredStackDto document, DesiredNamespaceDto desired)
    {
        Manager = dryRun.For(dryRun.Caller.In(desired.Name), new(Verb.Read, "service"));
        (RequestCaller, Stack, Document, State) = (dryRun.Caller, stack, document, Manager.State);
        Row = State.AllNamespaces.All(StoredKinds.Namespaces).GetValueOrDefault(Name);
        if ((IsNew && !desired.Create) || !Manager.Caller.HasRoleIn(Name))
            throw Refusal(
                StatusCodes.Status404NotFound, $"namespace {Name} does not exist, or you have no role in it", [],
                $"Add a Namespace object to the manifests, or run: swarmnet namespace create {Name}");
        Require(Verb.Read, "service", isNeeded: true);
        Deployed = [.. new StackObjects(State, stack).Services.OrderBy(one => one.Spec.Name, StringComparer.Ordinal)];
        AllServices = [.. desired.Services.Select(service => new ServiceChange(this, service))];
        Desired = document.Only is { } only ? PartialStack.Of(desired, only) : desired;
        var selected = Desired.Services.Select(service => service.Spec.Name).ToHashSet();
        Services = AllServices.FindAll(change => selected.Contains(change.Name));

        Require(Verb.Read, "network", Desired.Networks.Count > 0);
        Require(Verb.Read, "secret", Desired.Secrets.Count > 0);
        Require(Verb.Read, "config", Desired.Configs.Count > 0);
        Require(Verb.Read, "service-name", Desired.ServiceNames.Count > 0);
        Require(Verb.Read, BackupEndpoints.Kind, Desired.BackupPolicies.Count > 0);
        Files =
        [
            .. Desired.Secrets.Select(file => FileChange.Of(this, FileKind.Secret, file)),
            .. Desired.Configs.Select(file => FileChange.Of(this, FileKind.Config, file)),
        ];
        var showsValues = document.ShowValues && VariableValues.AreVisible(Manager.Caller, Manager.Namespace);
        Backups =
        [
            .. Desired.BackupPolicies.Select(
                policy => new BackupPolicyChange(policy, PolicyOf(policy.Spec.Volume), showsValues)),
        ];
        Undeclared = document.Only is null ? [.. FindUndeclared()] : [];
        Removals = [.. Desired.Removals.Where(CanRemove).Union(document.Prune ? Undeclared : [])];
    }

    /// <summary>On behalf of the caller, in this namespace.</summary>
    public ManagerContext Manager { get; }

    /// <summary>The caller in the namespace of the request.</summary>
    public Caller RequestCaller { get; }

    public StateSnapshot State { get; }

    public string Stack { get; }

    public DesiredStackDto Document { get; }

    /// <summary>Only the objects that the deployment covers.</summary>
    public DesiredNamespaceDto Desired { get; }

    /// <summary>The namespace's name.</summary>
    public string Name => Manager.Caller.Namespace;

    /// <summary>Null if the namespace is new, or is the default one and has no settings.</summary>
    public ClusterNamespace? Row { get; }

    public bool IsNew => Row is null && Name != Namespaces.Default;

    public bool IsFromManifests => Document.Semantics == DesiredStackDto.Kubernetes;

    public bool IsCompose => Document.Semantics == DesiredStackDto.Compose;

    /// <summary>The services that the stack has now.</summary>
    public List<Service> Deployed { get; }

    /// <summary>Also those that <see cref="DesiredStackDto.Only"/> omits, on which the others' specs can depend.
    /// </summary>
    public List<ServiceChange> AllServices { get; }

    public List<ServiceChange> Services { get; }

    /// <summary>The secrets and configs.</summary>
    public List<FileChange> Files { get; }

    public List<BackupPolicyChange> Backups { get; }

    /// <summary>The stack's objects that pruning removes.</summary>
    public List<RemovalDto> Undeclared { get; }

    public List<RemovalDto> Removals { get; }

    /// <summary>The images that get a build record, with their <c>VOLUME</c> paths if they are new.</summary>
    public Dictionary<string, IReadOnlyList<string>?> BuiltImages { get; } = new(StringComparer.Ordinal);

    public List<string> Notes { get; } = [];

    public List<string> Warnings { get; } = [];

    /// <inheritdoc cref="NamespacePlanDto.Kept"/>
    public List<string> Kept { get; } = [];

    /// <summary>Empty if the caller may not list them.</summary>
    public List<BackupPolicyDto> StoredPolicies => field ??= MayRead(BackupEndpoints.Kind)
        ? BackupMapper.PoliciesIn(State, Manager.Time.GetUtcNow())
        : [];

    public static string? StackOf(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(StackLabels.Namespace);

    /// <summary><c>Kind/name</c> of the Kubernetes object; null for anything that is not from a manifest.</summary>
    public static string? OriginOf(IReadOnlyDictionary<string, string>? labels) =>
        labels?.GetValueOrDefault(WorkloadLabels.Origin);

    public bool MayRead(string kind) => Manager.Caller.Has(new(Verb.Read, kind));

    public void Require(Verb verb, string kind, bool isNeeded)
    {
        if (isNeeded)
            Manager.Require(new(verb, kind), "the deployment compares it with the files");
    }

    public bool IsProjectPath(string? source) => Document.ProjectPaths?.ContainsKey(source ?? "") == true;

    public bool GetsUploads(ServiceChange change) =>
        change.Desired.Mounts().Any(mount => Document.PopulatedVolumes?.Contains(mount.Source) == true);

    public bool Removes(string kind, string name) => Removals.Exists(one => one.Kind == kind && one.Name == name);

    public BackupPolicyDto? PolicyOf(string volume) => StoredPolicies.Find(policy => policy.Volume == volume);

    /// <summary>The spec with variables and commands only if the caller may see them.</summary>
    public ServiceSpecDto SpecOf(Service service) =>
        ServiceSpecMapper.ToDto(VariableValues.ShownTo(Manager.Caller, State.ScaledSpecOf(service)));

    /// <param name="problem">without the final "so nothing was sent"</param>
    public ApiException Refusal(
        int status, string problem, IEnumerable<string> details, string? fix = null, string? code = null) =>
        new(status, $"{problem}, so nothing was sent", code)
        {
            Causes = [new() { Namespace = Name, Message = Wire.OrNull(string.Join('\n', details)), Fix = fix }],
        };

    /// <param name="errors">each is prefixed with its location, if that is known</param>
    public void Refuse(
        int status, IEnumerable<(string? Location, string Text)> errors, string? fix = null, string? code = null)
    {
        if (errors.Select(error => At(error.Location, error.Text)).ToList() is [_, ..] lines)
            throw Refusal(status, CountErrors(lines.Count), lines, fix, code);
    }

    public string CountErrors(int count) =>
        $"{count} error{(count == 1 ? "" : "s")} in the {(IsFromManifests ? "manifests" : "Compose files")}";

    public static string At(string? location, string text) => location is null ? text : $"{location}: {text}";

    /// <param name="stored">without the revision that a submission adds for the changes of other commands</param>
    public void RequireBasis(StateSnapshot stored)
    {
        if (Document.Basis is not { } basis)
            return;
        // Changes of other commands count only for the services of this deployment.
        if (new StackRevisions(stored, Stack).All.Any(revision => revision.Meta.Version > basis && !revision.IsExternal)
            || Services.Exists(change =>
                change.Stored is { } one && stored.Revision(one.Id, one.Revision)!.Meta.Version > basis))
            throw ApiException.Conflict($"stack {Stack} was changed meanwhile", ErrorCodes.DeploymentOutdated);
    }

    /// <summary>Names the deployed objects that the deployment leaves alone.</summary>
    public void ReportUndeclared()
    {
        if (Stack == StackLabels.Applied) // each command covers only some of its objects
            return;
        var disabled = Deployed.Select(one => one.Spec.Name).Intersect(Desired.DisabledServices);
        foreach (var name in Document.Prune ? disabled : [])
            Kept.Add($"service {name} is neither updated nor pruned, because its profile is not enabled. To remove it, "
                + $"run: swarmnet service rm {name}");
        Kept.AddRange(
            from orphan in Undeclared.Except(Removals)
            where orphan.Kind != StackChangeDto.BackupPolicy // has its own text
            group orphan.Name by orphan.Kind.Replace('-', ' ') into names
            select $"these {names.Key}s are not in the files, and stay as they are: {string.Join(", ", names)}. To "
                + "remove them, add --prune");
    }

    /// <summary>A backup policy that a command has taken over protects data that the stack no longer decides on.
    /// </summary>
    private bool CanRemove(RemovalDto removal) =>
        removal.Kind != StackChangeDto.BackupPolicy || PolicyOf(removal.Name)?.Stack == Stack;

    private IEnumerable<RemovalDto> FindUndeclared()
    {
        var stack = new StackObjects(State, Stack);
        return
        [
            // As in Docker Compose, the services of a disabled profile are not orphans.
            .. Others(
                StackChangeDto.Service, Deployed.Where(one => IsPrunable(one.Spec.Labels)).Select(one => one.Spec.Name),
                Services.Select(change => change.Name).Concat(Desired.DisabledServices)),
            .. Others(StackChangeDto.ServiceName,
                stack.ServiceNames.Where(one => MayRead("service-name") && IsPrunable(one.Spec.Labels))
                    .Select(one => one.Spec.Name),
                Desired.ServiceNames.Select(name => name.Spec.Name)),
            .. Others(StackChangeDto.Secret, FromManifests(FileKind.Secret), Desired.Secrets.Select(file => file.Name)),
            .. Others(StackChangeDto.Config, FromManifests(FileKind.Config), Desired.Configs.Select(file => file.Name)),
            .. Others(
                StackChangeDto.BackupPolicy, StoredPolicies.Where(one => one.Stack == Stack).Select(one => one.Volume),
                Backups.Select(change => change.Volume)),
        ];

        // "swarmnet apply" puts its objects in the stack "applied". A Compose stack of that name must not prune them.
        bool IsPrunable(IReadOnlyDictionary<string, string> labels) =>
            IsFromManifests || Stack != StackLabels.Applied || OriginOf(labels) is null;

        IEnumerable<string> FromManifests(FileKind kind) =>
            from file in IsFromManifests && MayRead(kind.Name) ? kind.All(State) : []
            where !file.IsReplaced && stack.Owns(file) && OriginOf(file.Labels) is not null
            select file.Name;

        static IEnumerable<RemovalDto> Others(string kind, IEnumerable<string> stored, IEnumerable<string?> declared) =>
            stored.Except(declared).Order(StringComparer.Ordinal)
                .Select(name => new RemovalDto { Kind = kind, Name = name! });
    }
}
