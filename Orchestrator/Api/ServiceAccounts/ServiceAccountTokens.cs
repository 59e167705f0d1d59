using Orchestrator.Api.Access;

namespace Orchestrator.Api.ServiceAccounts;

internal static class ServiceAccountTokens
{
    public const string Prefix = "swarmnet-task_";

    public static CredentialCheck? CheckOf(string token) => null;
}
