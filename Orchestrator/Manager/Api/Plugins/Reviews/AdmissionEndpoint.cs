using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Plugins.Reviews;

/// <summary>A dry run of the admission plugins for one service, which clients request before a stack deploy.</summary>
/// <remarks>Unlike in other dry runs, the spec's networks, secrets, configs and namespace need not exist yet.</remarks>
internal static class AdmissionEndpoint
{
    /// <summary>A client that has called <c>admission/review</c> sets this flag on its other dry runs, because their
    /// specs are incomplete.</summary>
    public const string SkipFlag = "skipAdmission";

    public static void Map(IEndpointRouteBuilder routes, ApiContext context) => routes
        .MapPost("/swarmnet/v1/admission/review", http => ReviewAsync(http, context.RequireManager(http)))
        .OnlyReads().Requires(Verb.Plan, "service"); // Plan is the permission for dry runs

    /// <summary>Runs the admission plugins for another dry run.</summary>
    public static async Task<IReadOnlyList<string>> WarningsAsync(
        ManagerContext manager, IEnumerable<Change> changes, CancellationToken ct)
    {
        var admission = new PluginAdmission(manager, isDryRun: true);
        await admission.RunAsync(admission.Pending(manager.State, changes), ct);
        return admission.Warnings;
    }

    private static async Task ReviewAsync(HttpContext http, ManagerContext manager)
    {
        var body = await RequestBody.ReadAsync(http, WireJson.Default.ServiceSpecDto);
        var admission = new PluginAdmission(manager, isDryRun: true);
        var isEnabled = PluginAdmission.AreEnabled(manager.State);
        if (isEnabled && ReviewOf(manager, body, http.Argument("newNamespace")) is { } review)
            await admission.RunAsync([review], http.RequestAborted);
        await Respond.JsonAsync(
            http, new AdmissionReviewDto { Enabled = isEnabled, Warnings = admission.Warnings },
            ExtensionJson.Wire.AdmissionReviewDto);
    }

    /// <summary>Builds the admission request, with the spec completed as a real create or update would do.</summary>
    private static AdmissionReview? ReviewOf(ManagerContext manager, ServiceSpecDto body, string newNamespace)
    {
        var (state, isNewNamespace) = (manager.State, newNamespace.Length > 0);
        if (isNewNamespace)
        {
            manager.Require(new Permission(Verb.Create, "namespace"), "it is needed for newNamespace");
            if (!Namespaces.IsValid(newNamespace))
                throw ApiException.Bad("newNamespace: not a valid namespace name");
        }
        var old = isNewNamespace ? null : state.ServiceNamed(body.Name ?? "");
        if (old is not null)
        {
            OmittedFields.Restore(body, old.Spec);
            AutoscaleRequests.KeepReplicaCount(body, state, old);
        }
        var spec = ServiceSpecMapper.FromDto(body) with
        {
            Namespace = isNewNamespace ? Namespaces.ToStored(newNamespace) : manager.Namespace,
        };
        TextChecks.NoControls("Name", spec.Name);
        return AdmissionReview.OfService(
            state, old?.Spec, AutoscaledReplicas.ToStore(old, ImageTag.Pin(state, spec, old?.Spec)));
    }
}
