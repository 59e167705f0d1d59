using System.Net;

namespace Orchestrator.Client.Syntax;

public static class NetworkSyntax
{
    private const string Example = "write it like my_net, or name=my_net,alias=web";

    /// <summary><c>my_net</c>, or <c>name=my_net,alias=web,driver-opt=key=value</c>.</summary>
    public static NetworkAttachmentDto ParseAttachment(string text)
    {
        if (!text.Contains('=', StringComparison.Ordinal))
            return new NetworkAttachmentDto
            {
                Target = text.Length > 0 ? text : throw new FormatException($"the name is empty: {Example}"),
            };
        var network = new NetworkAttachmentDto();
        var aliases = new List<string>();
        foreach (var (key, value) in CsvFields.ParsePairs(text))
        {
            var given = CsvFields.Required(key, value);
            switch (key)
            {
                case "name":
                    network.Target = given;
                    break;
                case "alias":
                    aliases.Add(given);
                    break;
                case "driver-opt":
                    network.DriverOpts = KeyValues.With(network.DriverOpts, given);
                    break;
                case "ip" or "ip6" or "mac-address" or "gw-priority":
                    throw new FormatException($"{key} applies only to standalone containers: the managers assign it "
                        + "for the tasks of a service");
                default:
                    throw new FormatException($"unknown key \"{key}\": valid keys are name, alias, driver-opt");
            }
        }
        network.Aliases = aliases.Count > 0 ? aliases : null;
        return network.Target is not null ? network : throw new FormatException($"the name is missing: {Example}");
    }

    /// <summary>Assigns each range, gateway and reserved address to the subnet that contains it.</summary>
    /// <param name="reserved"><c>name=address</c></param>
    /// <exception cref="FormatException">an address is invalid, or is in none of the subnets</exception>
    public static IReadOnlyList<IpamPoolDto> ToPools(
        IReadOnlyList<string> subnets, IReadOnlyList<string> ranges, IReadOnlyList<string> gateways,
        IReadOnlyList<string> reserved)
    {
        var pools = subnets.Select(subnet => new IpamPoolDto { Subnet = subnet }).ToList();
        foreach (var range in ranges)
        {
            var pool = PoolOf("--ip-range", range, range.Split('/')[0], pools);
            pool.IpRange = pool.IpRange is null ? range : throw Duplicate("--ip-range", range, pool);
        }
        foreach (var gateway in gateways)
        {
            var pool = PoolOf("--gateway", gateway, gateway, pools);
            pool.Gateway = pool.Gateway is null ? gateway : throw Duplicate("--gateway", gateway, pool);
        }
        foreach (var text in reserved)
        {
            var name = KeyValues.KeyOf(text);
            if (name.Length == text.Length)
                throw new FormatException($"--aux-address {text}: write it like nas=10.1.0.5");
            var pool = PoolOf("--aux-address", text, text[(name.Length + 1)..], pools);
            pool.AuxiliaryAddresses = KeyValues.With(pool.AuxiliaryAddresses, text);
        }
        return pools;
    }

    private static IpamPoolDto PoolOf(string flag, string text, string address, List<IpamPoolDto> pools)
    {
        if (!IPAddress.TryParse(address, out var parsed))
            throw new FormatException($"{flag} {text}: \"{address}\" is not an IP address");
        return pools.Find(pool => IPNetwork.TryParse(pool.Subnet, out var subnet) && subnet.Contains(parsed))
            ?? throw new FormatException($"{flag} {text}: "
                + (pools.Count == 0 ? "requires a --subnet that contains it" : "no --subnet contains this address"));
    }

    private static FormatException Duplicate(string flag, string text, IpamPoolDto pool) =>
        new($"{flag} {text}: {flag} was already given for the subnet {pool.Subnet}");
}
