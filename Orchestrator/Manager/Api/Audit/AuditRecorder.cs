using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Audit;

/// <summary>Middleware that writes the audit log; it runs first. It records changes, upgraded connections (exec), reads
/// of keys and files, and denials, just before the response starts. A stream can still fail after that, so it is
/// recorded when it ends.</summary>
/// <param name="servesWebhooks">true on the listener for deploy webhooks, whose URLs contain the credential</param>
internal sealed class AuditRecorder(RequestDelegate next, ApiContext api, bool servesWebhooks = false)
{
    /// <summary>Carries the browser's address in the API requests that the web UI sends for a command.</summary>
    public const string FromHeader = "X-Swarmnet-From";

    private const int MaxText = 500;

    /// <summary>The number of rate limiters; a power of two. Callers share them, which bounds the memory.</summary>
    private const int Buckets = 1024;

    /// <summary>Rate-limits each caller's failure entries, so that they cannot evict other entries.</summary>
    private readonly ConcurrentDictionary<int, TokenBucket> _failures = new();

    /// <summary>Trusts <see cref="FromHeader"/> only on the daemon's own Unix socket, and only with a token.</summary>
    public static string ClientOf(HttpContext http)
    {
        var isTrusted = http.Connection.RemoteIpAddress is null && RawConnection.KindOf(http) == ApiSocketKind.Daemon;
        if (isTrusted && http.Request.Headers.ContainsKey(ApiAuthenticator.TokenHeader)
            && IPAddress.TryParse(http.Request.Headers[FromHeader].ToString(), out var browser))
            return browser.ToString();
        return http.Features.Get<RawConnection>() is { } connection ? connection.Peer ??= PeerOf(http) : PeerOf(http);
    }

    public async Task InvokeAsync(HttpContext http)
    {
        var target = new AuditTarget(http, self => Record(http, self));
        http.Features.Set(target);
        http.Response.OnStarting(static state =>
        {
            var started = (HttpContext)state;
            var isBuffered = started.Response.ContentLength is not null; // a stream has no length
            if (isBuffered || IsUpgrade(started, started.Response.StatusCode))
                started.Features.Get<AuditTarget>()?.Complete();
            return Task.CompletedTask;
        }, http);
        try
        {
            await next(http);
        }
        finally
        {
            target.Complete();
        }
    }

    private void Record(HttpContext http, AuditTarget target)
    {
        if (api.Audit is not { } log)
            return;
        var caller = Caller.Of(http);
        var status = target.IsHijacked ? StatusCodes.Status101SwitchingProtocols : http.Response.StatusCode;
        var result = ResultOf(http, target, status, isAnonymous: caller == Caller.Anonymous);
        if (target.IsDryRun || !IsRecorded(http, result))
            return;
        var wasAbortedBeforeWrite = result == AuditEntry.Aborted && target is { Name: null, HasProposed: false };
        var isFailure = result is AuditEntry.Denied or AuditEntry.Failed || wasAbortedBeforeWrite;
        // Other verbs, such as a removal, can have an effect outside of the state.
        var isUnchanged = result == AuditEntry.Ok && target.HasChanged == false
            && http.RequiredPermission()?.Verb is Verb.Update or Verb.Rollback;
        var entry = EntryOf(http, target, result, status);
        foreach (var part in target.Parts) // a request with several writes also gets an entry for each
        {
            var isDenied = part.Status == StatusCodes.Status403Forbidden;
            if (isUnchanged && !isDenied)
                continue;
            Append(entry with
            {
                Namespace = IsInCallersNamespace(caller.In(part.Namespace), part.Permission) ? part.Namespace : "",
                Action = part.Permission.ToString(), Target = Sanitize(part.Name), Request = Sanitize(part.Request),
                Result = isDenied ? AuditEntry.Denied : AuditEntry.Ok, Status = part.Status,
            }, isRateLimited: isDenied);
        }
        if (!isUnchanged)
            Append(entry, isRateLimited: isFailure);

        void Append(AuditEntry next, bool isRateLimited)
        {
            if (isRateLimited && !FailureBucketOf(caller).TryTake())
                log.CountDropped();
            else
                log.Append(next);
        }
    }

    private AuditEntry EntryOf(HttpContext http, AuditTarget target, string result, int status)
    {
        var (caller, permission) = (Caller.Of(http), http.RequiredPermission());
        var isAnonymous = caller == Caller.Anonymous;
        // An anonymous request's path may be a secret URL that was sent to the wrong port, so it is redacted.
        var redactsPath = isAnonymous || servesWebhooks;
        var path = redactsPath ? (http.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText : http.Request.Path.Value;
        return new AuditEntry
        {
            Time = api.Time.GetUtcNow(), User = caller.Name, From = ClientOf(http),
            Namespace = !isAnonymous && IsInCallersNamespace(caller, permission) ? caller.Namespace : "",
            Action = permission?.ToString() ?? "",
            // Prefer the name that the handler set, then the names of the changed objects, then the requested name.
            Target = Sanitize(target.Name ?? target.Changed ?? (redactsPath ? "" : RequestedName(http, target))),
            Request = Sanitize($"{http.Request.Method} {path}"),
            Result = result, Status = result == AuditEntry.Aborted ? 0 : status,
        };
    }

    private TokenBucket FailureBucketOf(Caller caller) => _failures.GetOrAdd(
        caller.Name.GetHashCode(StringComparison.Ordinal) & (Buckets - 1),
        _ => new TokenBucket(burst: 500, perSecond: 1, api.Time));

    /// <summary>A webhook belongs to its service's namespace, although its permission is not namespaced.</summary>
    private bool IsInCallersNamespace(Caller caller, Permission? permission) =>
        permission is not null && caller.HasRoleIn(caller.Namespace)
        && (servesWebhooks || PermissionCatalog.IsNamespaced(permission));

    private static bool IsUpgrade(HttpContext http, int status) =>
        status == 101 || (status == 200 && HttpMethods.IsConnect(http.Request.Method));

    private string ResultOf(HttpContext http, AuditTarget target, int status, bool isAnonymous)
    {
        // A wrong webhook URL gets a 404, and too many failed logins get a 429. Both are denials.
        var isFailedLogin = isAnonymous && status >= 400 && (status == 429 || servesWebhooks);
        if (status is 401 or 403 || target.IsDenied || isFailedLogin)
            return AuditEntry.Denied;
        if (IsUpgrade(http, status))
            return AuditEntry.Started;
        if (status >= 400 || target.HasFailed)
            return AuditEntry.Failed;
        if (http.RequestAborted.IsCancellationRequested)
            return AuditEntry.Aborted;
        return target.StartsOperation ? AuditEntry.Started : AuditEntry.Ok;
    }

    /// <summary>IDs are resolved within the request's namespace, whose operators can read the entry.</summary>
    private string RequestedName(HttpContext http, AuditTarget target)
    {
        var text = RequestedNames.OfUrl(http);
        if (text.Length == 0)
            return target.Requested; // the name in the request's body
        if (api.Manager is not { } manager || http.RequiredPermission() is not { } permission)
            return text;
        return AuditNames.OfId(permission, manager.For(http).State, text) ?? text;
    }

    private static bool IsRecorded(HttpContext http, string result)
    {
        var permission = http.RequiredPermission();
        if (result == AuditEntry.Denied)
            return permission?.Kind != "web-ui-file"; // the sign-in form is the response to a 401
        // Previews change nothing. A web UI command sends API requests of its own, which are recorded.
        if (permission is null or { Kind: "web-ui-file" or "command" } or { Verb: Verb.Plan })
            return false;
        var isGet = HttpMethods.IsGet(http.Request.Method);
        if (isGet && permission.Kind is "exec" or "port-forward" or "task-archive")
            return result != AuditEntry.Ok; // Ok means no upgrade, so the request only looked up the task
        if (permission.Verb == Verb.Read)
            return permission.Kind is "join-token" or "encryption-key" or "container-file";
        // These requests need a write permission, but change nothing.
        var pollsDrainOrBackup = isGet && permission.Kind is "node" or "backup";
        var listsSnapshots = permission.Kind == "backup"
            && http.Request.Path.StartsWithSegments("/swarmnet/v1/cluster-backup/snapshots");
        var plansRollback =
            permission.Verb == Verb.Rollback && http.GetEndpoint()?.Metadata.GetMetadata<OnlyReads>() is not null;
        return !pollsDrainOrBackup && !listsSnapshots && !plansRollback;
    }

    /// <summary>Limits client-supplied text to printable ASCII, because it is shown in terminals.</summary>
    private static string Sanitize(string text) =>
        text.Length <= MaxText && !text.AsSpan().ContainsAnyExceptInRange(' ', '~')
        ? text
        : string.Concat(text.Take(MaxText).Select(c => c is >= ' ' and <= '~' ? c : '?'));

    private static string PeerOf(HttpContext http)
    {
        if (http.Connection.RemoteIpAddress is { } address)
            return ClientAddress.Unmap(address).ToString();
        if (RawConnection.KindOf(http) != ApiSocketKind.Daemon)
            return "task socket"; // the API socket that is mounted into tasks
        return UserIdOf(http.Features.Get<IConnectionSocketFeature>()?.Socket) is { } id ? $"uid {id}" : "socket";
    }

    private static uint? UserIdOf(Socket? socket)
    {
        Span<byte> credentials = stackalloc byte[12]; // pid, uid, gid
        try
        {
            return socket?.GetRawSocketOption(LibC.SOL_SOCKET, LibC.SO_PEERCRED, credentials) == credentials.Length
                ? BinaryPrimitives.ReadUInt32LittleEndian(credentials[4..])
                : null;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return null;
        }
    }
}
