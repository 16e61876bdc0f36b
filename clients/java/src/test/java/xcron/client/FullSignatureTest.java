package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.junit.Test;

/** X-Xcron-Signature. The .NET client, the example workers and the server are tested with the same vectors. */
public class FullSignatureTest {
    private static final Instant SENT = Instant.ofEpochSecond(1_798_045_201);

    @Test
    public void aReplayedCallbackHasOnlyTheStandardSignatureRight() throws IOException {
        JsonNode vectors = ApiValues.JSON.readTree(new File("../../docs/examples/signature-vectors.json"));
        CallbackSignature signature = new CallbackSignature(Collections.singletonList(vectors.get("secret").asText()));
        assertFalse(vectors.get("requests").isEmpty());
        for (JsonNode vector : vectors.get("requests")) {
            Map<String, String> headers = new HashMap<>();
            JsonNode given = vector.get("headers");
            given.fieldNames().forEachRemaining(name -> headers.put(name, given.get(name).asText()));
            headers.put("Host", vector.get("host").asText());
            XCronRun run =
                new XCronRun(headers, vector.get("body").asText().getBytes(StandardCharsets.UTF_8), ApiValues.JSON);

            FullSignature full = new FullSignature(vector.path("callback_url").textValue());
            Optional<String> fault =
                signature.findFullFault(run, full, vector.get("method").asText(), vector.get("target").asText());

            String name = vector.get("name").asText();
            assertFalse(name, signature.findFault(run, SENT).isPresent());
            assertEquals(name, vector.get("valid").asBoolean(), !fault.isPresent());
        }
    }

    @Test
    public void aProxyMayRemoveTheEscapesOfAPath() {
        XCronCallbacks callbacks = new XCronCallbacks(XCronOptions.servers("http://xcron.invalid")
            .callbackUrl("http://shop/api").signingSecrets(Nodes.SECRET).build());
        XCronTestCall call = XCronTestCall.of(XCronTask.manual("mail", "/").build());
        Map<String, String> headers = call.getHeaders(Nodes.SECRET, "http://shop/api/8:00/li%40shop.test?to=a%40b");

        for (String query : new String[] {"a%40b", "a@b"}) {
            XCronResponse response =
                callbacks.handle("POST", "/8:00/li@shop.test?to=" + query, headers, call.getBody(), run -> null);
            assertEquals(query.contains("@") ? 401 : 200, response.getStatus());
        }
    }

    @Test
    public void aJobCanAskForTestsAndNobodyCanAddOrRemoveItsHeader() {
        XCronCallbacks callbacks = new XCronCallbacks(XCronOptions.servers("http://xcron.invalid")
            .callbackUrl("http://shop").signingSecrets(Nodes.SECRET).build());
        XCronTestCall call = XCronTestCall.of(XCronTask.manual("settle", "/settle").asJob().build());
        Map<String, String> real = call.getHeaders(Nodes.SECRET, "http://shop/settle");
        Map<String, String> test = call.asTest().getHeaders(Nodes.SECRET, "http://shop/settle");
        Function<Map<String, String>, XCronResponse> send = headers -> callbacks.longJob(
            "POST", "/settle", headers, call.getBody(),
            XCronHandler.acceptTests(run -> XCronOutcome.done(run.isTest() ? "tested" : "booked")));

        assertEquals("booked", new String(send.apply(real).getBody(), StandardCharsets.UTF_8));
        assertEquals("tested", new String(send.apply(test).getBody(), StandardCharsets.UTF_8));
        real.put("X-Xcron-Test", test.remove("X-Xcron-Test"));
        assertEquals(401, send.apply(real).getStatus());
        assertEquals(401, send.apply(test).getStatus());
    }

    @Test
    public void theSignatureBindsTheJobAndCannotBeBypassed() {
        XCronCallbacks callbacks = new XCronCallbacks(XCronOptions.servers("http://xcron.invalid")
            .callbackUrl("http://my_shop:8080").signingSecrets(Nodes.SECRET).build());
        XCronTestCall call = XCronTestCall.of(XCronTask.cron("settle", "@daily", "/settle").build());
        Map<String, String> headers = call.getHeaders(Nodes.SECRET, "http://my_shop:8080/settle");

        assertEquals(200, callbacks.handle("POST", "/settle", headers, call.getBody(), run -> null).getStatus());
        assertEquals(401, callbacks.longJob("POST", "/transfer", headers, call.getBody(), run -> null).getStatus());
        assertThrows(IllegalStateException.class, () -> callbacks.handle(headers, call.getBody(), run -> null));
    }
}
