using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>Checks a secret whose values come from a plugin.</summary>
internal static class DriverValidator
{
    public static void Check(ManagerContext manager, SecretOrConfig file)
    {
        if (file.Driver is not { } driver)
            return;
        if (!file.Data.IsEmpty)
            throw ApiException.Bad("Data: a secret with a driver gets its value from the plugin: omit the data");
        if (file.IsTemplate)
            throw ApiException.Bad("Templating: a secret with a driver cannot be a template: include it in a "
                + "templated config or secret instead");
        TextChecks.Identifier("Driver.Name", driver.Name);
        TextChecks.Labels("Driver.Options", driver.Options);
        ClusterFormat.Require(manager, Formats.Plugins, "secrets with a driver");
        if (DriverSecrets.ProviderOf(manager.State, driver) is null)
            throw ApiException.Bad(
                $"Driver: no secret provider plugin named '{driver.Name}' is enabled: see swarmnet plugin ls");
    }
}
