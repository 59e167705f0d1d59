namespace Orchestrator.Core.Model;

/// <summary>The HTTP paths of the cluster's TLS port. Bodies are MessagePack; a rejection is a status code with a plain
/// text message: 400 malformed, 403 wrong token or not allowed, 409, 429, 503. Every manager serves <see cref="Ca"/>,
/// <see cref="CatchUp"/>, <see cref="Leader"/> and <see cref="Streams"/>; only the leader serves the others.</summary>
public static class ClusterPaths
{
    public const string BodyType = "application/x-msgpack";

    /// <summary>A header of 503 responses: the leader's <c>ip:port</c>, if known.</summary>
    public const string LeaderHeader = "swarmnet-leader";

    /// <summary>GET, no certificate: PEM of the cluster's root certificate.</summary>
    public const string Ca = "/swarmnet/v1/ca";

    /// <summary>POST, no certificate: <see cref="CatchUpRequest"/> → <see cref="CatchUpResponse"/>.</summary>
    public const string CatchUp = "/swarmnet/v1/ca/catch-up";

    /// <summary>POST, no certificate: <see cref="JoinRequest"/> → <see cref="JoinResponse"/>.</summary>
    public const string Join = "/swarmnet/v1/join";

    /// <summary>POST: <see cref="RenewRequest"/> → <see cref="JoinResponse"/>.</summary>
    public const string Renew = "/swarmnet/v1/renew";

    /// <summary>POST, empty bodies: the node leaves the cluster.</summary>
    public const string Leave = "/swarmnet/v1/leave";

    /// <summary>POST, empty bodies: the host could not complete its join, so its node is removed.</summary>
    public const string Withdraw = "/swarmnet/v1/withdraw";

    /// <summary>POST: <see cref="AttachRequest"/> → <see cref="AssignedNetwork"/>.</summary>
    public const string Attach = "/swarmnet/v1/attach";

    /// <summary>POST: <see cref="DetachRequest"/> → nothing.</summary>
    public const string Detach = "/swarmnet/v1/detach";

    /// <summary>POST: <see cref="EngineUseRequest"/> → <see cref="Model.EngineUse"/>.</summary>
    public const string EngineUse = "/swarmnet/v1/engine-use";

    /// <summary>POST: <see cref="DeletedVolumesReport"/> → nothing, once the records are gone.</summary>
    public const string DeletedVolumes = "/swarmnet/v1/deleted-volumes";

    /// <summary>POST, frames both ways: <see cref="AgentMessage"/> in, <see cref="ManagerMessage"/> out.</summary>
    public const string Session = "/swarmnet/v1/session";

    /// <summary>POST, managers only: <see cref="DialBackRequest"/> → <see cref="DialBackResponse"/>.</summary>
    public const string Invite = "/swarmnet/v1/manager/invite";

    /// <summary>POST without a body, managers only: the leader's usage snapshot.</summary>
    public const string Usage = "/swarmnet/v1/manager/usage";

    /// <summary>POST, managers only: <see cref="LeaderViewRequest"/> → <see cref="LeaderViewResponse"/>.</summary>
    public const string LeaderView = "/swarmnet/v1/manager/view";

    /// <summary>POST, on any manager: <see cref="ArchiveBatch"/> → <see cref="ArchiveReceipt"/>.</summary>
    public const string Archive = "/swarmnet/v1/log-archive";

    /// <summary>POST, between any two managers: <see cref="ArchiveInventory"/> → <see cref="ArchiveBatch"/>.</summary>
    public const string ArchiveCopy = "/swarmnet/v1/manager/log-archive";

    /// <summary>Extended CONNECT to <c>Streams/{streamId}</c>, by a node dialing back: a duplex byte stream.</summary>
    public const string Streams = "/swarmnet/v1/streams";

    /// <summary>GET with <see cref="AfterTerm"/>, on any manager: a long poll that returns a <see cref="LeaderInfo"/>
    /// once the manager knows a leader of a later term. It may never return.</summary>
    public const string Leader = "/swarmnet/v1/leader";

    /// <summary>Query parameter of <see cref="Leader"/>: a term.</summary>
    public const string AfterTerm = "after";
}

[MessagePackObject]
public sealed record LeaderInfo
{
    [Key(0)] public ulong Term { get; init; }

    /// <summary><c>ip:port</c></summary>
    [Key(1)] public string Address { get; init; } = "";
}

[MessagePackObject]
public sealed record JoinRequest
{
    /// <summary>A secret: never logged. Sent only to a manager whose CA matches the token's digest.</summary>
    [Key(0)] public string Token { get; init; } = "";

    /// <summary>PEM (PKCS 10). Only its public key is used.</summary>
    [Key(1)] public string CertificateRequest { get; init; } = "";

    [Key(2)] public string Hostname { get; init; } = "";

    [Key(3)] public Availability Availability { get; init; }

    /// <summary>A random secret, reused until success so that a retry gets the same node. May be empty.</summary>
    [Key(4)] public string IdempotencyKey { get; init; } = "";

    /// <summary>Set by a worker that wants to keep its former node identity.</summary>
    [Key(5)] public FormerIdentity? Former { get; init; }

    /// <summary>Null if the host does not report it.</summary>
    [Key(6)] public JoiningNetwork? Network { get; init; }
}

/// <summary>What decides whether the overlay traffic of a joining host would be encrypted.</summary>
[MessagePackObject]
public sealed record JoiningNetwork
{
    /// <summary>The daemon has the rights, the programs and the kernel features for overlay networks.</summary>
    [Key(0)] public bool HasNetworks { get; init; }

    [Key(1)] public bool HasWireGuard { get; init; }

    /// <summary>The daemon's setting <c>allow-plain-overlay</c>.</summary>
    [Key(2)] public bool AllowsPlainOverlay { get; init; }
}

/// <summary>Proves that a joining host holds the key of a node, although the certificate may have expired.</summary>
[MessagePackObject]
public sealed record FormerIdentity
{
    /// <summary>PEM.</summary>
    [Key(0)] public string Certificate { get; init; } = "";

    /// <summary>Signs the <see cref="JoinRequest.CertificateRequest"/> with the certificate's key.</summary>
    [Key(1)] public ReadOnlyMemory<byte> Signature { get; init; }

    /// <summary>The host has not left the cluster, so it cannot become another node.</summary>
    [Key(2)] public bool IsRequired { get; init; }
}

[MessagePackObject]
public sealed record JoinResponse
{
    [Key(0)] public required NodeId NodeId { get; init; }

    [Key(1)] public required ClusterId ClusterId { get; init; }

    /// <summary>PEM of the node's certificate.</summary>
    [Key(2)] public string Certificate { get; init; } = "";
}

/// <summary>A certificate renewal. The connection's client certificate identifies the node.</summary>
[MessagePackObject]
public sealed record RenewRequest
{
    /// <summary>PEM (PKCS 10). Only its public key is used.</summary>
    [Key(0)] public string CertificateRequest { get; init; } = "";
}

/// <summary>Maximum frame sizes of the agent protocol, in bytes. A larger frame ends the stream.</summary>
public static class FrameLimits
{
    /// <summary>An <see cref="AgentMessage"/>: a report with more updates is sent as several.</summary>
    public const int FromAgent = 4 * 1024 * 1024;

    /// <summary>A <see cref="ManagerMessage"/>: a complete set holds every task of the node.</summary>
    public const int FromManager = 64 * 1024 * 1024;

    /// <summary>A <see cref="LogMessage"/>: a line of 64 KiB and its metadata.</summary>
    public const int Log = 72 * 1024;

    /// <summary>A <see cref="StreamRequest"/> or <see cref="StreamResponse"/>: about 35,000 task ids.</summary>
    public const int StreamHandshake = 1024 * 1024;

    public const int Stats = 16 * 1024;
}
