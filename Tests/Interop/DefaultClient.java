import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;

/** Writes and searches with Java's default client, which offers HTTP/2, and prints each status. */
public class DefaultClient {
    public static void main(String[] arguments) throws Exception {
        HttpClient client = HttpClient.newHttpClient();
        for (int round = 0; round < 2; round++) {
            HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(arguments[0] + "/fhir/Patient"))
                .header("Authorization", "Bearer " + arguments[1])
                .header("Content-Type", "application/fhir+json")
                .timeout(Duration.ofSeconds(20));
            String patient = "{\"resourceType\":\"Patient\"}";
            HttpRequest search = request.GET().build();
            HttpRequest create = request.POST(HttpRequest.BodyPublishers.ofString(patient)).build();
            for (HttpRequest next : new HttpRequest[] {create, search}) {
                System.out.println(client.send(next, HttpResponse.BodyHandlers.discarding()).statusCode());
            }
        }
    }
}
