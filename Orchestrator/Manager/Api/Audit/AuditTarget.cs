using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>One of several writes in a single request, which was either committed or denied.</summary>
/// <param name="Request">the method and path that would make this write alone</param>
internal sealed record AuditPart(
    Permission Permission, string Namespace, string Name, string Request, int Status = StatusCodes.Status200OK);

/// <summary>Collects a request's outcome and target name for the audit log. The path may contain only an ID.</summary>
internal sealed class AuditTarget(HttpContext request, Action<AuditTarget> record)
{
    private int _isComplete;

    /// <summary>Set by a handler if the name cannot be derived from the changes or from the request body.</summary>
    public string? Name { get; set; }

    /// <summary>The names of the objects that the request's transaction changes.</summary>
    public string? Changed { get; private set; }

    public string Requested { get; set; } = "";

    public bool IsDryRun { get; set; }

    public List<AuditPart> Parts => field ??= [];

    public bool HasProposed { get; private set; }

    /// <summary>Whether the request has changed the state; null if it has not tried to.</summary>
    public bool? HasChanged { get; private set; }

    /// <summary>The request begins a backup, restore or move, which can still fail after the response.</summary>
    public bool StartsOperation { get; private set; }

    /// <summary>The handler has taken over the connection, so the response has no status.</summary>
    public bool IsHijacked { get; private set; }

    /// <summary>The request failed although its status indicates success.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>A part of the request was denied, although its status indicates success.</summary>
    public bool IsDenied { get; private set; }

    public static void Fail(HttpContext http) => http.Features.Get<AuditTarget>()?.HasFailed = true;

    public void Fail() => HasFailed = true;

    public void Deny(string name)
    {
        Name = name;
        IsDenied = true;
    }

    public void Hijacked()
    {
        IsHijacked = true;
        Complete();
    }

    public void Complete()
    {
        if (Interlocked.Exchange(ref _isComplete, 1) == 0)
            record(this);
    }

    /// <summary>A request may commit several times, and one change is enough.</summary>
    public void OnCommit(bool hasChanged) => HasChanged = hasChanged || HasChanged == true;

    public void OnProposal(StateSnapshot state, ImmutableArray<Change> changes)
    {
        HasProposed = true;
        StartsOperation = changes.Any(change => change is { BaseVersion: 0, Value: BackupRun or VolumeMove });
        if (request.RequiredPermission() is { } permission)
            Changed = AuditNames.OfChanges(permission, state, changes) ?? Changed;
    }
}
