using Orchestrator.Core.Images;

namespace Orchestrator.Control.StoredData;

/// <summary>While a manager ran version 0.3, which cannot read pull secrets, a secret's login was copied into the
/// service. Such a copy may be out of date, so it is never used. Pure.</summary>
public static class CopiedLogins
{
    public static bool IsCopy(string header) => header.Length > 0 && RegistryCredentials.Read(header)?.IsCopy == true;

    public static Service RemoveFrom(Service service) =>
        IsCopy(service.RegistryAuth) ? service with { RegistryAuth = "" } : service;
}
