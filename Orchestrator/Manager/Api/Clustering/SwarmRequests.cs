using System.Net;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Clustering;

internal static class SwarmRequests
{
    private static readonly ClusterSpec DefaultSpec = new() { HeartbeatPeriod = Defaults.NewHeartbeatPeriod };

    public static InitCommand FromDto(SwarmInitDto dto)
    {
        if (CaWrites.IsSupplied(dto.Spec?.CaConfig))
            throw ApiException.NotImplemented("CAConfig: a new cluster creates its own CA. Replace it afterwards: "
                + "swarmnet ca --rotate --ca-cert FILE --ca-key FILE");
        var spec = ClusterMapper.FromDto(dto.Spec ?? new SwarmSpecDto(), DefaultSpec);
        return new InitCommand
        {
            ListenAddress = dto.ListenAddr ?? "",
            AdvertiseAddress = dto.AdvertiseAddr ?? "",
            DataPathAddress = DataPathAddress(dto.DataPathAddr),
            ForceNewCluster = dto.ForceNewCluster,
            Availability = Availability(dto.Availability),
            Spec = AddressSettings.FromDto(dto, spec with { AutoLock = spec.AutoLock || dto.AutoLockManagers }),
        };
    }

    public static JoinCommand FromDto(SwarmJoinDto dto)
    {
        var remotes = Wire.Strings(dto.RemoteAddrs);
        if (remotes.IsEmpty || remotes.Any(string.IsNullOrWhiteSpace))
            throw ApiException.Bad("RemoteAddrs: at least one manager address (IP:PORT) is required");
        if (string.IsNullOrWhiteSpace(dto.JoinToken))
            throw new ApiException(500, "invalid join token");
        return new JoinCommand
        {
            ListenAddress = dto.ListenAddr ?? "",
            AdvertiseAddress = dto.AdvertiseAddr ?? "",
            DataPathAddress = DataPathAddress(dto.DataPathAddr),
            RemoteAddresses = remotes,
            JoinToken = dto.JoinToken.Trim(),
            Availability = Availability(dto.Availability),
        };
    }

    /// <summary>Checks only the syntax. The local node checks that the address or interface exists.</summary>
    private static string DataPathAddress(string? text)
    {
        if (string.IsNullOrEmpty(text))
            return "";
        if (text.Any(c => char.IsWhiteSpace(c) || char.IsControl(c) || c == '/') || text.Count(c => c == ':') == 1)
            throw ApiException.Bad($"DataPathAddr: '{text}' is neither an IP address nor an interface of this host; "
                + "the port is set for the whole cluster, with DataPathPort at initialization");
        return IPAddress.TryParse(text, out var address) && address.IsWildcard()
            ? throw ApiException.Bad($"DataPathAddr: must be a specific address or interface, not {text}: other hosts "
                + "send traffic to this address")
            : text;
    }

    private static Availability Availability(string? value) =>
        string.IsNullOrEmpty(value) ? Core.Model.Availability.Active : ApiEnums.AvailabilityOf(value);
}
