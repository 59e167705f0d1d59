using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Validates a service's network attachments, without consulting the cluster state.</summary>
internal static class AttachmentValidator
{
    private const string Field = "TaskTemplate.Networks";

    public static void Check(ImmutableArray<NetworkAttachment> networks)
    {
        if (networks.Length > Limits.Networks)
            throw ApiException.Bad($"{Field}: more than the limit of {Limits.Networks} networks");
        foreach (var network in networks)
        {
            TextChecks.Identifier($"{Field}.Target", network.Network);
            TextChecks.Labels($"{Field}.DriverOpts", network.DriverOptions);
            if (network.Aliases.Length > Limits.Aliases)
                throw ApiException.Bad($"{Field}.Aliases: more than the limit of {Limits.Aliases} aliases");
            foreach (var alias in network.Aliases)
                if (!IsName(alias))
                    throw ApiException.Bad($"{Field}.Aliases: '{alias}' is not a valid alias: use dot-separated parts "
                        + $"of letters, digits, - and _, each at most {Limits.NameLength} characters long");
        }
    }

    private static bool IsName(string alias) => alias.Length <= Limits.HostnameLength && alias.Split('.').All(
        part => part.Length is > 0 and <= Limits.NameLength && part.All(
            c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'));
}
