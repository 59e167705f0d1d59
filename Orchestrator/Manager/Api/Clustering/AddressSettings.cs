using Orchestrator.Control.Networks;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Clustering;

/// <summary>The cluster's address pools, subnet size and data path port. Set at init and immutable.</summary>
internal static class AddressSettings
{
    private const uint FirstDataPort = 1024;
    private const uint LastDataPort = 49151;

    public static ClusterSpec FromDto(SwarmInitDto dto, ClusterSpec spec)
    {
        var stated = Wire.Strings(dto.DefaultAddrPool);
        var pools = stated.IsEmpty ? [Defaults.AddressPool] : stated;
        var size = dto.SubnetSize == 0 ? Defaults.SubnetSize : (int)Math.Min(dto.SubnetSize, int.MaxValue);
        return Subnets.ProblemOfPools(pools, size) is { } problem
            ? throw ApiException.Bad(problem)
            : spec with
            {
                AddressPools = pools, HasDefaultPools = stated.IsEmpty, SubnetSize = size,
                DataPort = DataPort(dto.DataPathPort),
            };
    }

    private static int DataPort(uint port) => port switch
    {
        0 => Defaults.DataPort,
        >= FirstDataPort and <= LastDataPort => (int)port,
        _ => throw ApiException.Bad($"DataPathPort: {port} is not in the range {FirstDataPort} to {LastDataPort}"),
    };
}
