using Orchestrator.Core.Options;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Labels that the managers would refuse in a preview, because a secret or network is not there yet. Pure.
/// </summary>
internal static class DeferredLabels
{
    /// <param name="known">the spec without the networks that are new</param>
    public static ServiceSpecDto Without(ServiceSpecDto known, ServiceSpecDto wanted, StackSteps steps)
    {
        var labels = (known.Labels ?? ImmutableDictionary<string, string>.Empty).ToImmutableDictionary();
        // The stored secret stands in for a new one, so that the managers do not warn of an open site.
        var stored = steps.Services.First(step => step.Name == wanted.Name).Before?.Spec.Labels;
        if (IsNew(GatewayOptions.BasicAuth.Read(labels)))
            labels = GatewayOptions.BasicAuth.Read(stored) is { Length: > 0 } previous
                ? labels.SetItem(GatewayOptions.BasicAuth.Label, previous)
                : labels.Remove(GatewayOptions.BasicAuth.Label);
        // New content may be what makes a certificate match a new host.
        var defersCertificate = GatewayOptions.Certificates.Read(labels)
            .Any(name => IsNew(name) || Has(name, FileStepKind.Replace));
        if (defersCertificate)
            labels = labels.Remove(GatewayOptions.Certificates.Label);
        var needsCertificate = GatewayOptions.Domains.Read(labels).Concat(GatewayOptions.Redirects.Read(labels))
            .Any(route => DomainName.IsWildcard(route.Host));
        var defersNetwork = known.TaskTemplate!.Networks is [] && wanted.TaskTemplate!.Networks is [_, ..];
        var needsNetwork =
            labels.ContainsKey(HttpOptions.Ports.Label) && !labels.ContainsKey(GatewayOptions.Domains.Label);
        if ((defersCertificate && needsCertificate) || (defersNetwork && needsNetwork))
        {
            labels = labels.RemoveRange(labels.Keys.Where(GatewayRules.DependsOnProxy));
            // A policy that needs no proxy stands in, so that the managers still keep the count.
            if (AutoscaleOptions.Policy.Read(labels) is { } policy)
                labels = labels.Remove(AutoscaleOptions.Query.Label)
                    .RemoveRange(policy.Min == 0 ? ActivationOptions.All.Select(option => option.Label) : [])
                    .SetItem(AutoscaleOptions.Policy.Label, $"min={Math.Max(policy.Min, 1)},max={policy.Max},cpu=1%");
        }
        return known with { Labels = labels };

        bool IsNew(string name) => Has(name, FileStepKind.Create);

        bool Has(string name, FileStepKind kind) => steps.Secrets.Any(file => file.Kind == kind && file.Name == name);
    }

    /// <summary>The managers' comparison, with the labels that they did not see.</summary>
    public static ServiceChangeDto Restore(ServiceChangeDto change, ServiceSpecDto known, ServiceStep step)
    {
        SpecChangeDto[] deferred =
        [
            .. (step.Wanted.Labels ?? ImmutableDictionary<string, string>.Empty)
                .Where(label => known.Labels?.GetValueOrDefault(label.Key) != label.Value)
                .Select(label => new SpecChangeDto
                {
                    Field = $"Labels.{label.Key}",
                    Before = step.Before!.Spec.Labels?.GetValueOrDefault(label.Key),
                    After = label.Value,
                }),
        ];
        return change with
        {
            Changes =
            [
                .. change.Changes.Where(one => deferred.All(label => label.Field != one.Field)),
                .. deferred.Where(label => label.Before != label.After),
            ],
        };
    }
}
