using System.Text;
using System.Text.Unicode;
using Orchestrator.Core.Names;
using Orchestrator.Core.Templating;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Secrets;

/// <summary>Validates secrets and configs with Docker's rules and error messages.</summary>
internal static class SecretOrConfigValidator
{
    private const int NameLength = 64;

    public static void Check(FileKind kind, SecretOrConfig file)
    {
        if (!TextChecks.IsName(file.Name, NameLength, punctuation: "-_."))
            throw ApiException.Bad($"invalid name, only {NameLength} [a-zA-Z0-9-_.] characters allowed, and the start "
                + "and end character must be [a-zA-Z0-9]");
        if ((file is { Data.IsEmpty: true, Driver: null } && !FileLabels.AllowsEmpty(file.Labels))
            || file.Data.Length >= kind.SizeLimit)
            throw ApiException.Bad($"{kind.Name} data must be larger than 0 and less than {kind.SizeLimit} bytes");
        TextChecks.Labels("Labels", file.Labels);
        if (file.IsTemplate && ProblemOf(file.Data.Span) is { } problem)
            throw ApiException.Bad($"{kind.Name} {file.Name} is not a valid template: {problem}");
    }

    /// <summary>Rejects a driver that cannot be used.</summary>
    public static void CheckDriver(ManagerContext manager, SecretOrConfig file)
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
        if (DriverSecrets.ProviderOf(manager.State, driver) is null)
            throw ApiException.Bad(
                $"Driver: no secret provider plugin named '{driver.Name}' is enabled: see swarmnet plugin ls");
    }

    private static string? ProblemOf(ReadOnlySpan<byte> template) => Utf8.IsValid(template)
        ? TemplateExpander.Validate(Encoding.UTF8.GetString(template), isFile: true)
        : "it is not UTF-8";
}
