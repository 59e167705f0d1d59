using System.Text.Json;
using System.Text.Json.Nodes;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Doctor;

internal static class DoctorClient
{
    public static Task<IReadOnlyList<FindingDto>> ListFindingsAsync(this ApiClient api, CancellationToken ct) =>
        api.GetAsync("/swarmnet/v1/doctor", () => WireJson.Default.IReadOnlyListFindingDto, ct);

    public static JsonNode? ToJson(IReadOnlyList<FindingDto> value) =>
        JsonSerializer.SerializeToNode(value, WireJson.Default.IReadOnlyListFindingDto);
}
